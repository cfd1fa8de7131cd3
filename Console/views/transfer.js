// Deletes, exports and imports whole trees. The files have the format of `consul kv export`, with three optional fields more.

import {get, post, RequestError} from '../api.js';
import {fromText, toLabel, toText} from '../bytes.js';
import {openDialog} from '../dialog.js';
import {bytes, download, failure, field, fill, h} from '../dom.js';
import {API_NAMES, number, plural} from '../format.js';
import {address, fullName} from '../router.js';

// Enough for the largest export, in which an escaped byte of a name can take six.
const MAX_FILE_BYTES = 256 << 20;
const PARALLEL_WRITES = 4;

/** @typedef {import('./data.js').Place} Place */
/** @typedef {{key: string, value: string, flags: string, isDirectory: boolean, acl?: any}} ImportedEntry */

/** @param {Place} place */
export function confirmTreeDeletion({context, api, directory}) {
  const parameters = {api, directory: btoa(directory)};
  const summary = h('div', {role: 'status'}, 'Counting…');
  let count = 0;
  async function recount() {
    count = (await get('count', parameters)).count;
    fill(summary, h('p', {}, 'This deletes ', h('strong', {}, plural(count, 'entry', 'entries')), '.'));
    confirm.disabled = false;
  }
  async function submit() {
    let result;
    try {
      result = await post('delete-tree', {...parameters, count});
    } catch (error) {
      await recount();
      throw error;
    }
    location.hash = address('data', {api, dir: directory.replace(/[^/]*\/$/, ''), deleted: directory, since: result.revisionBefore});
    return true;
  }
  const {confirm} = openDialog('Delete this tree?', [h('p', {class: 'path'}, bytes(fullName(context.session, api, directory))), summary],
    {label: 'Delete', kind: 'danger', submit});
  confirm.disabled = true;
  recount().catch(error => fill(summary, failure(error)));
}

/**
 * The flags are written as they are, because they can exceed JavaScript's integers.
 * @param {any} entry
 */
function exported(entry) {
  const key = toText(atob(entry.key));
  const name = key === null ? `"keyBase64": "${entry.key}"` : `"key": ${JSON.stringify(key)}`;
  const acl = entry.acl ? `, "acl": ${JSON.stringify(entry.acl)}` : '';
  return `  {${name}, "flags": ${entry.flags}, "value": "${entry.value}"${entry.isDirectory ? ', "directory": true' : ''}${acl}}`;
}

/** @param {Place} place */
export function exportTree({context, api, directory}) {
  const summary = h('p', {role: 'status'}, 'The file will hold the keys and values as they are, with secrets and the ACLs of nodes. It holds no leases or sessions.');
  async function submit() {
    const tree = await get('export', {api, directory: btoa(directory)}, 300);
    download(`${api}-${directory}`.replace(/\W+/g, '-').replace(/-$/, '') + '.json', `[\n${tree.entries.map(exported).join(',\n')}\n]\n`);
    fill(summary, `Exported ${plural(tree.entries.length, 'entry', 'entries')}. You may not read ${number(tree.unreadable)} more.`);
    return tree.unreadable === 0;
  }
  openDialog('Export this tree', [h('p', {class: 'path'}, bytes(fullName(context.session, api, directory) || 'All keys')), summary], {label: 'Download', submit});
}

/**
 * Checks the whole file before anything is written.
 * @param {string} text
 * @returns {ImportedEntry[]}
 */
function parseFile(text) {
  let items;
  try {
    items = JSON.parse(text.replace(/("[^"\\]*(?:\\.[^"\\]*)*")|\d{16,}/g, (token, string) => string || `"${token}"`));
  } catch (error) {
    throw new Error('The file is not JSON.');
  }
  if (!Array.isArray(items)) throw new Error('The file must hold a JSON array, as an export does.');
  return items.map((item, index) => {
    try {
      const key = item.keyBase64 ? atob(item.keyBase64) : typeof item.key === 'string' ? fromText(item.key) : '';
      const flags = String(item.flags || 0);
      if (key && /^\d+$/.test(flags)) return {key, value: atob(item.value || ''), flags, isDirectory: item.directory === true, acl: item.acl};
    } catch (error) { /* The next line reports it. */ }
    throw new Error(`Entry ${index + 1} needs a key, and a value in base64.`);
  });
}

/**
 * The ACL that the entry gets in this API, or undefined for that of its parent. Throws if the entry would lose its protection.
 * @param {string} api @param {ImportedEntry} entry
 */
function importedACL(api, {key, acl}) {
  if (!acl) return undefined;
  const [source, refusal] = [Array.isArray(acl) ? 'zookeeper' : 'chubby', `Nothing was imported, because ${toLabel(key)}`];
  if (source !== api) {
    const isOpen = Array.isArray(acl) ? acl.some(each => each.scheme === 'world' && each.permissions === 'cdrwa') : !Object.values(acl).some(Boolean);
    if (isOpen) return undefined;
    throw new Error(`${refusal} has a ${API_NAMES[source]} ACL, which ${API_NAMES[api]} cannot enforce. To import it without one, remove "acl" from the file.`);
  }
  if (Array.isArray(acl) && acl.some(each => each.scheme === 'digest' && /:x$/.test(each.id))) {
    throw new Error(`${refusal} was exported without the password hashes of its ACL. Export it again as a user who may administer it.`);
  }
  return acl;
}

/**
 * Entries of a lower rank are written first: parents before their children, and Chubby's ACL files before the nodes that name them.
 * @param {string} api @param {ImportedEntry[]} entries
 * @returns {(entry: ImportedEntry) => number}
 */
function treeRanks(api, entries) {
  const lists = new Map(entries.filter(entry => api === 'chubby' && /^\/acl\/[^/]+$/.test(entry.key)).map(entry => [entry.key, entry]));
  const ranks = new Map();
  /** @param {ImportedEntry | undefined} list */
  function place(list) {
    if (!list || !lists.delete(list.key)) return;
    for (const name of Object.values(list.acl || {})) place(lists.get('/acl/' + fromText(String(name))));
    ranks.set(list.key, ranks.size);
  }
  for (const list of [...lists.values()]) place(list);
  return entry => ranks.has(entry.key) ? ranks.get(entry.key) : ranks.size + entry.key.split('/').length;
}

/** @param {string} api @param {ImportedEntry} entry @param {boolean} overwrites @returns {Promise<boolean>} whether it was written */
async function importEntry(api, entry, overwrites, mayCreateParent = true) {
  const key = btoa(entry.key);
  const version = overwrites && (!entry.isDirectory || entry.acl) ? (await get('key', {api, key})).version : 0;
  try {
    await post('put', {api, key, version, flags: entry.flags, 'is-directory': entry.isDirectory, acl: JSON.stringify(entry.acl)}, entry.value);
    return true;
  } catch (error) {
    if (error instanceof RequestError && error.status === 412 && version === 0) return false;
    const parent = entry.key.slice(0, entry.key.lastIndexOf('/'));
    if (error instanceof RequestError && error.message.endsWith('create it first') && parent && mayCreateParent) {
      await importEntry(api, {key: parent, value: '', flags: '0', isDirectory: true}, false);
      return importEntry(api, entry, overwrites, false);
    }
    throw new Error(`${toLabel(entry.key)}: ${error instanceof Error ? error.message : error}`);
  }
}

/** @param {Place} place */
export function openImport({context, api, isTree}) {
  const file = h('input', {type: 'file', name: 'file', accept: '.json,application/json', required: true});
  const overwrites = h('input', {type: 'checkbox', name: 'overwrite'});
  const progress = h('p', {role: 'status'});
  let isDone = false;
  async function submit() {
    if (isDone) return true;
    const [chosen] = file.files || [];
    if (chosen.size > MAX_FILE_BYTES) throw new Error('The file is larger than 256 MiB.');
    const entries = parseFile(await chosen.text()).map(entry => ({...entry, acl: importedACL(api, entry)}));
    const rank = isTree ? treeRanks(api, entries) : () => 0;
    entries.sort((first, second) => rank(first) - rank(second));
    const limit = context.session.maxValueBytes[api];
    const large = entries.find(entry => entry.value.length > limit);
    if (large) throw new Error(`Nothing was imported, because ${toLabel(large.key)} exceeds the limit of ${number(limit)} bytes for ${API_NAMES[api]}.`);
    let written = 0;
    for (let done = 0; done < entries.length && element.open;) {
      const batch = entries.slice(done, done + PARALLEL_WRITES).filter(entry => rank(entry) === rank(entries[done]));
      written += (await Promise.all(batch.map(entry => importEntry(api, entry, overwrites.checked)))).filter(Boolean).length;
      done += batch.length;
      fill(progress, `${number(done)} of ${number(entries.length)}: ${number(written)} written, ${number(done - written)} existed.`);
    }
    isDone = true;
    confirm.textContent = 'Done';
    return false;
  }
  const {element, confirm} = openDialog(`Import into ${API_NAMES[api]}`, [
    h('p', {}, 'Each entry is written at the full name and with the ACL that the file gives it.'), field('Exported file', file),
    h('label', {class: 'choice'}, overwrites, 'Overwrite keys that exist'), progress,
  ], {label: 'Import', submit});
  const view = location.hash;
  element.addEventListener('close', () => progress.textContent && location.hash === view && context.reload());
}
