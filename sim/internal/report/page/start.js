// The start of parleysim play.
import { byId } from './elements.js';
import { offerLessons, openPlan } from './play.js';

/** @type {string[]} */
const plans = JSON.parse(byId('data').textContent);
offerLessons(plans);
openPlan(plans[0]);
