// Consul's catalog, with what fails first.

import {get} from '../api.js';
import {fromText, toText} from '../bytes.js';
import {badge, empty, form, h, heading, live, pager, searchInput, table, tabs, text} from '../dom.js';
import {number} from '../format.js';
import {address} from '../router.js';

/** @param {string} kind service or node @param {string} name */
const link = (kind, name) => h('a', {href: address('services', {[kind]: fromText(name)})}, text(name));

/** @param {Record<string, number>} instances */
function counts(instances) {
  const present = ['critical', 'warning', 'passing'].filter(status => instances[status]);
  return present.length ? present.map(status => badge(status, `${number(instances[status])} ${status}`)) : '–';
}

/** @param {any} check */
const output = check => check.output && h('div', {class: 'code output', tabindex: 0}, text(check.output, true));

/** @param {any} instance */
function checks(instance) {
  const failing = instance.checks.filter((/** @type {any} */ check) => check.status !== 'passing');
  const others = instance.checkCount - failing.length;
  return [
    failing.map((/** @type {any} */ check) => h('div', {}, badge(check.status, check.status), ' ', text(check.name), output(check))),
    h('span', {class: 'muted'}, others > 0 && (failing.length ? `and ${others} more` : `${others} passing`)),
  ];
}

/** @type {Record<string, {columns: string[], cells: (item: any) => import('../dom.js').Content[], nothing: string}>} by route */
const TABLES = {
  services: {
    columns: ['Service', 'Instances'], nothing: 'No services',
    cells: service => [link('service', service.name), counts(service.instances)],
  },
  nodes: {
    columns: ['Node', 'Status', 'Address', 'Instances'], nothing: 'No nodes',
    cells: node => [link('node', node.name), badge(node.status, node.status), text(node.address), counts(node.instances)],
  },
  service: {
    columns: ['Instance', 'Status', 'Node', 'Address', 'Checks'], nothing: 'This service has no instances',
    cells: instance => [
      [h('div', {}, text(instance.id)), instance.tags.map((/** @type {string} */ tag) => badge('neutral', text(tag)))],
      badge(instance.status, instance.status), link('node', instance.node), text(instance.address + (instance.port ? ':' + instance.port : '')), checks(instance),
    ],
  },
  node: {
    columns: ['Check', 'Status', 'Service', 'Output'], nothing: 'This node has no checks',
    cells: check => [text(check.name), badge(check.status, check.status), check.service ? link('service', check.service) : '–', output(check)],
  },
};

/** @param {import('../router.js').Context} context */
export function servicesView(context) {
  const {parameters} = context;
  const route = parameters.service ? 'service' : parameters.node ? 'node' : parameters.list === 'nodes' ? 'nodes' : 'services';
  const isList = route.endsWith('s');
  const name = toText(parameters.service || parameters.node || parameters.q || '') || '';
  const offset = Number(parameters.offset) || 0;
  const {columns, cells, nothing} = TABLES[route];
  const search = searchInput('q', 'Search ' + route, name);
  /** @type {number | null} */
  let index = null;
  async function load() {
    const page = await get(route, {name, offset, index}, 20);
    index = page.index;
    return page.rows ? page : null;
  }
  return [
    heading(isList ? 'Services' : [route === 'node' ? 'Node ' : 'Service ', text(name)], tabs('Catalog', [
      ['Services', address('services'), route === 'services'], ['Nodes', address('services', {list: 'nodes'}), route === 'nodes']])),
    h('section', {class: 'card', 'aria-label': 'Catalog entries'},
      isList && form('search', () => location.hash = address('services', {list: parameters.list, q: fromText(search.value.trim())}),
        search, h('button', {type: 'submit'}, 'Search')),
      live(context, 2000, load, page => [
        page.rows.length ? table(columns, page.rows.map(cells)) : empty(nothing, name && isList ? 'None has that in its name.' : 'Or none that you may see.'),
        pager(page, offset, each => address('services', {...parameters, offset: each})),
      ])),
  ];
}
