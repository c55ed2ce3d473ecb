// The entry point of a report, which displays the single run that is embedded in the HTML file.
import { byId } from './elements.js';
import { readRun } from './run.js';
import { Viewer } from './viewer.js';

new Viewer(readRun(byId('data').textContent));
