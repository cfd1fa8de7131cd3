// The tree browser. A directory is a prefix that ends with a slash.

import {get} from '../api.js';
import {fromText, toLabel, toText} from '../bytes.js';
import {button, bytes, empty, form, h, heading, later, searchInput, tabs} from '../dom.js';
import {API_NAMES, size} from '../format.js';
import {address, fullName, keyAddress} from '../router.js';
import {openEditor} from './editor.js';
import {entryView} from './entry.js';
import {confirmTreeDeletion, exportTree, openImport} from './transfer.js';
import {undoPrefix} from './undo.js';

/**
 * @typedef {object} Place
 * @property {import('../router.js').Context} context
 * @property {string} api
 * @property {string} directory
 * @property {boolean} isTree whether the API has nodes, and not just keys with slashes
 */

/** @param {Place} place */
function breadcrumbs({context, api, directory, isTree}) {
  const links = [h('a', {href: address('data', {api})}, isTree ? bytes(fullName(context.session, api, '/')) : 'All keys')];
  for (let end = isTree ? 1 : 0; end < directory.length;) {
    const start = end;
    end = directory.indexOf('/', start) + 1;
    links.push(h('a', {href: address('data', {api, dir: directory.slice(0, end)})}, bytes(directory.slice(start, end))));
  }
  return h('nav', {class: 'breadcrumbs', 'aria-label': 'Path'}, links);
}

/** @param {Place} place @param {any} listed @param {boolean} isSearch */
function keyLink({context, api, directory, isTree}, listed, isSearch) {
  const key = atob(listed.key);
  const href = isSearch ? keyAddress(api, key)
    : listed.hasChildren ? address('data', {api, dir: isTree ? key + '/' : key})
      : address('data', {api, dir: directory, after: context.parameters.after, key});
  return h('li', {}, h('a', {href, class: listed.hasChildren ? 'directory' : 'key', 'aria-current': key === context.parameters.key && 'true'},
    h('span', {}, key === directory ? h('em', {}, 'the key of this prefix') : bytes(key.slice(directory.length)), isTree && listed.hasChildren && '/'),
    listed.bytes !== null && h('small', {}, size(listed.bytes))));
}

/** @param {Place} place */
async function listing(place) {
  const {api, directory} = place;
  const {q: search, after} = place.context.parameters;
  const common = {api, directory: btoa(directory)};
  const page = await (search ? get('search', {...common, text: btoa(search)}) : get('keys', {...common, after: btoa(after || '')}));
  if (page.keys.length === 0) return empty(search ? 'No key below here has that in its name' : 'There are no keys here that you may see');
  const next = address('data', {api, dir: directory, after: atob(page.keys[page.keys.length - 1].key)});
  return [
    h('ul', {class: 'keys'}, page.keys.map((/** @type {any} */ listed) => keyLink(place, listed, Boolean(search)))),
    search ? page.hasMore && h('p', {class: 'pager'}, `These are the first ${page.keys.length} matches. Search for more of the name.`)
      : (after || page.hasMore) && h('div', {class: 'pager'},
        after && h('a', {class: 'button', href: address('data', {api, dir: directory})}, 'First page'),
        page.hasMore && h('a', {class: 'button', href: next}, 'Next page')),
  ];
}

/** @param {Place} place */
function searchForm({context, api, directory, isTree}) {
  const search = context.parameters.q || '';
  const input = searchInput('q', 'Name or path', toText(search) || '');
  /** @param {string} path */
  function go(path) {
    const key = api === 'chubby' ? path.replace(/^\/ls\/[^/]+/, '') : path;
    location.hash = key.endsWith('/') ? address('data', {api, dir: key}) : keyAddress(api, isTree && key[0] !== '/' ? directory + key : key);
  }
  return form('search', () => location.hash = address('data', {api, dir: directory, q: fromText(input.value)}), input,
    h('button', {type: 'submit'}, 'Search'), button('Open', () => input.value && go(fromText(input.value))));
}

/** @param {Place} place */
function undoOffer({context: {session, parameters}, api, isTree}) {
  const name = fullName(session, api, isTree ? parameters.deleted.slice(0, -1) : parameters.deleted);
  const prefix = toText(name);
  return h('p', {class: 'notice accent', role: 'status'}, 'The tree ', bytes(name), ` was deleted after revision ${Number(parameters.since)}. `,
    prefix !== null && button('Undo…', () => undoPrefix(api, prefix, Number(parameters.since), true), 'small'));
}

/**
 * Someone who chose a key with the keyboard goes on in its panel.
 * @param {Place} place
 * @param {string} key
 */
function keyPanel(place, key) {
  const wasInList = place.context.parameters.key && document.activeElement && document.activeElement.closest('.keys');
  const panel = later(entryView(place, key));
  panel.tabIndex = -1;
  if (wasInList) setTimeout(() => panel.focus({preventScroll: true}));
  return panel;
}

/** @param {import('../router.js').Context} context */
export function dataView(context) {
  const {session, parameters} = context;
  const api = parameters.api || session.apis[0];
  if (!session.apis.includes(api)) return [heading('Data'), empty('This member does not serve that API, or your login does not reach it')];
  const isTree = api === 'zookeeper' || api === 'chubby';
  const directory = (parameters.dir || '').replace(/([^/])$/, '$1/') || (isTree ? '/' : '');
  const place = {context, api, directory, isTree};
  const isRoot = directory === (isTree ? '/' : '');
  const key = parameters.key || (isTree && !isRoot ? directory.slice(0, -1) : '');
  if (key) document.title = `${toLabel(key)} · Synod`;
  return [
    heading('Data', tabs('API', session.apis.map(each => [API_NAMES[each], address('data', {api: each}), each === api]))),
    parameters.deleted && undoOffer(place),
    h('div', {class: 'toolbar'}, breadcrumbs(place), h('div', {class: 'actions'},
      !session.isReadOnly && button('New', () => openEditor(place, null), 'primary'),
      button('Export', () => exportTree(place)),
      !session.isReadOnly && button('Import', () => openImport(place)),
      !session.isReadOnly && !isRoot && button('Delete tree', () => confirmTreeDeletion(place), 'danger'))),
    h('div', {class: parameters.key ? 'browser has-key' : 'browser'},
      h('section', {class: 'card', 'aria-label': 'Keys'}, searchForm(place), later(listing(place))),
      key ? keyPanel(place, key) : h('div', {class: 'card'}, empty('Choose a key', 'You will see its value, and who has changed it.'))),
  ];
}
