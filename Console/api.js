// Calls the member's routes. The login's token stays in this tab, and is sent only in a header.

import {toArray} from './bytes.js';

const TOKEN = 'synod-token';

export class RequestError extends Error {
  /** @param {number} status 0 if the member did not respond @param {string} message */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** @typedef {Record<string, string | number | boolean | null | undefined>} Parameters */

/**
 * @param {string} route
 * @param {Parameters} parameters those that are null or undefined are left out
 * @param {RequestInit} options
 * @returns {Promise<any>}
 */
async function request(route, parameters, options) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters)) if (value !== null && value !== undefined) query.set(name, String(value));
  const token = sessionStorage.getItem(TOKEN);
  const headers = {'X-Synod-Console': '1', ...(token ? {Authorization: 'Bearer ' + token} : {})};
  let response, text;
  try {
    response = await fetch(`api/${route}?${query}`, {...options, headers});
    text = await response.text();
  } catch (error) {
    throw new RequestError(0, options.method ? 'The member did not respond. The change may have been made.' : 'The member does not respond.');
  }
  const isJSON = response.headers.get('Content-Type') === 'application/json';
  if (response.ok && isJSON) return JSON.parse(text);
  if (response.status === 401 && route !== 'login') window.dispatchEvent(new Event('synod-logout'));
  throw new RequestError(response.status, isJSON ? JSON.parse(text).error : text.slice(0, 300) || response.statusText);
}

/** @param {string} route @param {Parameters} [parameters] @param {number} [seconds] how long to wait for a frozen member */
export function get(route, parameters = {}, seconds = 60) {
  const controller = new AbortController();
  const timer = setTimeout(() => controller.abort(), seconds * 1000);
  return request(route, parameters, {signal: controller.signal}).finally(() => clearTimeout(timer));
}

/** @param {string} route @param {Parameters} [parameters] @param {string} [bytes] */
export function post(route, parameters = {}, bytes = '') {
  return request(route, parameters, {method: 'POST', body: toArray(bytes)});
}

/** @param {string | null} token */
export function setToken(token) {
  if (token === null) sessionStorage.removeItem(TOKEN);
  else sessionStorage.setItem(TOKEN, token);
}
