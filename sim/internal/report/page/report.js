// The start of a report: one run, which stands in the file.
import { byId } from './elements.js';
import { readRun } from './run.js';
import { Viewer } from './viewer.js';

new Viewer(readRun(byId('data').textContent));
