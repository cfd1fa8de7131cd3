// A line diff of two values.

import {toHex, toText} from './bytes.js';
import {bytes, h} from './dom.js';
import {plural} from './format.js';

const CONTEXT_LINES = 3;
const MAX_CELLS = 4e6;
const MAX_LINES = 2000;

/**
 * By the longest common subsequence. If that would cost too much, the part between the common ends counts as replaced.
 * @param {string[]} before @param {string[]} after
 * @returns {[string, string][]} a sign and a line
 */
export function compareLines(before, after) {
  let start = 0, end = 0;
  const shorter = Math.min(before.length, after.length);
  while (start < shorter && before[start] === after[start]) start++;
  while (end < shorter - start && before[before.length - 1 - end] === after[after.length - 1 - end]) end++;
  const [left, right] = [before.slice(start, before.length - end), after.slice(start, after.length - end)];
  const width = right.length + 1;
  const isSmall = (left.length + 1) * width <= MAX_CELLS;
  const common = new Uint16Array(isSmall ? (left.length + 1) * width : 0);
  for (let i = left.length - 1; isSmall && i >= 0; i--) {
    for (let j = right.length - 1; j >= 0; j--) {
      const cell = i * width + j;
      common[cell] = left[i] === right[j] ? common[cell + width + 1] + 1 : Math.max(common[cell + width], common[cell + 1]);
    }
  }
  /** @type {[string, string][]} */
  const lines = before.slice(0, start).map(line => [' ', line]);
  for (let i = 0, j = 0; i < left.length || j < right.length;) {
    if (i === left.length) lines.push(['+', right[j++]]);
    else if (j === right.length || !isSmall) lines.push(['-', left[i++]]);
    else if (left[i] === right[j]) lines.push([' ', left[(j++, i++)]]);
    else if (common[(i + 1) * width + j] >= common[i * width + j + 1]) lines.push(['-', left[i++]]);
    else lines.push(['+', right[j++]]);
  }
  for (const line of before.slice(before.length - end)) lines.push([' ', line]);
  return lines;
}

/** @param {string} before a binary string @param {string} after */
export function diff(before, after) {
  const isBinary = toText(before) === null || toText(after) === null;
  const [left, right] = [before, after].map(value => value ? (isBinary ? toHex(value) : value).split('\n') : []);
  const lines = compareLines(left, right);
  const rows = [];
  let hidden = 0;
  for (const [index, [sign, line]] of lines.entries()) {
    const isNear = lines.slice(Math.max(0, index - CONTEXT_LINES), index + CONTEXT_LINES + 1).some(each => each[0] !== ' ');
    if (!isNear || rows.length >= MAX_LINES) {
      hidden++;
      continue;
    }
    if (hidden) rows.push(h('div', {class: 'muted'}, `  … ${plural(hidden, 'line')}`));
    hidden = 0;
    rows.push(h('div', {class: sign === '+' ? 'added' : sign === '-' ? 'removed' : ''}, sign + ' ', bytes(line, true)));
  }
  if (hidden && rows.length) rows.push(h('div', {class: 'muted'}, `  … ${plural(hidden, 'line')}`));
  return h('div', {class: 'code diff', tabindex: 0}, rows.length ? rows : h('div', {class: 'muted'}, before ? 'The value is the same.' : 'The value is empty.'));
}
