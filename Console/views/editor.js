// Creates and edits keys with compare-and-set.

import {get, post, RequestError} from '../api.js';
import {fromHex, fromText, toHex, toText} from '../bytes.js';
import {openDialog} from '../dialog.js';
import {diff} from '../diff.js';
import {bytes, field, fill, h} from '../dom.js';
import {API_NAMES} from '../format.js';
import {address, fullName, keyAddress} from '../router.js';

/**
 * A text area turns every line end into a line feed, so other values are edited as hex.
 * @param {string} value
 */
function editable(value) {
  const text = toText(value);
  const hasCRLF = value.includes('\r\n') && !/\r(?!\n)|(^|[^\r])\n/.test(value);
  const isHex = text === null || value.includes('\0') || value.includes('\r') && !hasCRLF;
  return {
    label: isHex ? 'Value, in hexadecimal because it is binary or has mixed line ends' : 'Value',
    text: isHex ? toHex(value) : text || '',
    /** @param {string} edited */
    parse: edited => isHex ? fromHex(edited) : fromText(hasCRLF ? edited.replace(/\n/g, '\r\n') : edited),
  };
}

/** @param {import('./data.js').Place} place @param {import('./entry.js').Entry | null} entry null for a new key */
export function openEditor({context, api, directory, isTree}, entry) {
  const encoding = editable(entry ? entry.value : '');
  const name = h('input', {name: 'name', required: true, spellcheck: 'false', autocapitalize: 'none'});
  const isDirectory = h('input', {type: 'checkbox', name: 'directory'});
  const area = h('textarea', {name: 'value', rows: 12, spellcheck: 'false'});
  area.value = encoding.text;
  const conflict = h('div', {});
  let expected = {key: entry ? entry.key : '', version: entry ? entry.version : 0};

  /** @param {string} typed a name, or for a node also its whole path */
  const newKey = typed => isTree && typed[0] === '/' ? typed.replace(api === 'chubby' ? /^\/ls\/[^/]+/ : /^/, '') : directory + typed;

  async function submit() {
    const key = entry ? entry.key : newKey(fromText(name.value));
    const value = encoding.parse(area.value);
    try {
      await post('put', {api, key: btoa(key), version: key === expected.key ? expected.version : 0, 'is-directory': isDirectory.checked}, value);
    } catch (error) {
      if (!(error instanceof RequestError) || error.status !== 412) throw error;
      const current = await get('key', {api, key: btoa(key)});
      expected = {key, version: current.version};
      const what = !entry ? 'This key exists already.' : `Somebody has ${current.exists ? 'changed' : 'deleted'} this key since you opened it.`;
      fill(conflict, h('p', {class: 'notice warning', role: 'alert'}, `${what} Nothing was saved. The diff leads from the current value to yours.`),
        diff(atob(current.value || ''), value));
      dialog.confirm.textContent = 'Overwrite';
      return false;
    }
    if (entry) context.reload();
    else {
      const before = location.hash;
      location.hash = isDirectory.checked ? address('data', {api, dir: key + '/'}) : keyAddress(api, key);
      if (location.hash === before) context.reload();
    }
    return true;
  }

  const dialog = openDialog(entry ? 'Edit' : `New ${API_NAMES[api]} key`, [
    h('p', {class: 'path'}, bytes(fullName(context.session, api, entry ? entry.key : directory))),
    !entry && field('Name', name),
    !entry && api === 'chubby' && h('label', {class: 'choice'}, isDirectory, 'Create a directory'),
    field(encoding.label, area), conflict,
  ], {label: 'Save', submit});
  const original = area.value;
  dialog.element.addEventListener('cancel', event => area.value === original || window.confirm('Discard your changes?') || event.preventDefault());
}
