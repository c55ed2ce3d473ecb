// Opening the dialogs about one's own account. They are in parts/directory/account.js, which is loaded on demand.

import { state } from '../lib/state.js';
import { directory, labelOf, showFromDirectory } from './people.js';

export const showAccount = () => showFromDirectory(labelOf(state.me.name), (loaded) => loaded.showAccount());

export const allowSeveralDevices = async () => (await directory()).allowSeveralDevices();
