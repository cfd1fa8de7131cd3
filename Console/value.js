// Shows a value as text, JSON, YAML or hex.

import {toHexDump, toText} from './bytes.js';
import {button, bytes, empty, fill, h, refill} from './dom.js';
import {size} from './format.js';

const MAX_SHOWN_BYTES = 256 << 10;
const SECRET_NAME = /passw|secret|token|credential|private|api[-_.]?key|\.(key|pem)$/i;

/** @param {string} value */
function isJSON(value) {
  try {
    return typeof JSON.parse(toText(value) || '') === 'object';
  } catch (error) {
    return false;
  }
}

/**
 * Indents the tokens as they are, because parsing would round large numbers.
 * @param {string} value
 */
function indentedJSON(value) {
  const tokens = value.match(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^ \t\r\n{}[\],:"]+/g) || [];
  let depth = 0;
  const indent = () => '\n' + '  '.repeat(Math.max(0, Math.min(depth, 40)));
  return tokens.map((token, index) => {
    if (token === '{' || token === '[') return (depth++, token + indent());
    if (token === '}' || token === ']') return (depth--, indent() + token);
    if (token === ',' || token === ':') return token + (token === ',' ? indent() : ' ');
    return h('span', {class: tokens[index + 1] === ':' ? 'name' : token[0] === '"' ? 'string' : 'literal'}, bytes(token));
  });
}

/** @param {string} value */
function highlightedYAML(value) {
  return value.split('\n').map(line => {
    if (/^\s*#/.test(line)) return h('div', {class: 'muted'}, bytes(line, true));
    const [, indent = '', name = '', rest = line] = line.match(/^( *(?:- )?)([^\s:#][^:#]{0,200}:)( .*|)$/s) || [];
    return h('div', {}, indent, h('span', {class: 'name'}, bytes(name)), bytes(rest, true), '\n');
  });
}

/** @type {Record<string, (value: string) => import('./dom.js').Content>} */
const FORMATS = {Text: value => bytes(value, true), JSON: indentedJSON, YAML: highlightedYAML, Hex: toHexDump};

/** @param {string} key @param {string} value */
export function valueView(key, value) {
  if (!value) return empty('The value is empty');
  const shown = value.slice(0, MAX_SHOWN_BYTES);
  const formats = Object.keys(FORMATS).filter(name => name !== 'JSON' || isJSON(shown));
  const element = h('div', {});
  /** @param {string} current */
  function show(current) {
    refill(element,
      h('div', {class: 'segments', role: 'group', 'aria-label': 'Format'},
        formats.map(name => h('button', {type: 'button', 'aria-pressed': String(name === current), click: () => show(name)}, name))),
      h('div', {class: 'code value', tabindex: 0}, FORMATS[current](shown)),
      value !== shown && h('p', {class: 'muted'}, `These are the first ${size(shown.length)} of ${size(value.length)}.`));
  }
  const isYAML = /\.ya?ml$/.test(key) || /^(---\n)?[\w.-]+:( .*)?\n\s*(- )?[\w.-]+/.test(shown.slice(0, 1000));
  show(toText(value) === null ? 'Hex' : formats.includes('JSON') ? 'JSON' : isYAML ? 'YAML' : 'Text');
  return element;
}

/**
 * Hides what may be a secret until the viewer asks for it.
 * @param {string} key
 * @param {string} value
 * @param {() => Node} content
 */
export function unlessSecret(key, value, content) {
  if (!SECRET_NAME.test(key) && !/PRIVATE KEY-----|(password|secret|token)"? *[:=]/i.test(value)) return content();
  const element = h('div', {});
  fill(element, h('div', {class: 'empty'}, h('p', {}, 'This may be a secret.'), button('Reveal', () => fill(element, content()))));
  return element;
}
