// The sidebar's resize handle, which can be dragged or moved with the arrow keys. The width is stored in the browser.

import { $ } from '../lib/dom.js';
import { store, stored } from '../lib/state.js';

const KEY = 'list width';
const edge = $('list-width');
const [least, usual, most] = ['min', 'now', 'max'].map((name) => Number(edge.getAttribute(`aria-value${name}`)));

/** @param {number} px */
function setWidth(px) {
  const width = `${Math.round(Math.max(least, Math.min(px, most)))}`;
  edge.ariaValueNow = width;
  $('app').style.setProperty('--wanted', `${width}px`);
  store(KEY, px === usual ? '' : width);
}

edge.onpointerdown = (event) => {
  event.preventDefault();
  edge.setPointerCapture(event.pointerId);
};
edge.onpointermove = ({ pointerId, clientX }) =>
  edge.hasPointerCapture(pointerId) && setWidth(clientX - $('app').offsetLeft);
edge.ondblclick = () => setWidth(usual);
edge.onkeydown = ({ key, altKey }) => {
  const step = { ArrowLeft: -16, ArrowDown: -16, ArrowRight: 16, ArrowUp: 16 }[key];
  if (step && !altKey) setWidth($('sidebar').offsetWidth + step);
};

export const restoreListWidth = () => stored(KEY) && setWidth(Number(stored(KEY)));
