// The banner above the composer that leads the administrator of a new team through two steps: naming the team and
// inviting a colleague. It depends only on the team's state, so it resumes after a reload or on another device.

import { $, button, el, field, fill, formDialog, thisDialog, toast } from '../../lib/dom.js';
import { state, store } from '../../lib/state.js';
import { runNow } from '../../net/sender.js';
import { isTeamNew } from '../../chat/account.js';
import { everybody, labelOf, readDirectory } from '../../chat/people.js';
import { showInvite } from './invites.js';

// No event announces a new account, so the directory is polled while the administrator is alone.
const POLL_MS = 3000;

const line = el('div.absent.first-run', { role: 'status' });
let pollTimer = 0;

const colleague = () => everybody().find((p) => !p.bot && p.name !== state.me.name);

function askForTeamName() {
  const hint =
    'Shown in the sidebar, in invites and on the sign-in page. You can change it in Administration > Settings.';
  const input = field('Team name', 'team', { maxLength: 64, autocapitalize: 'words' }, hint);
  formDialog('Name your team', input, colleague() ? 'Save' : 'Save and invite people', async ({ team }) => {
    const isShown = thisDialog();
    const invalid = Object.assign(new Error('Enter a short name on one line, such as Acme.'), { field: 'team' });
    if (!team.trim()) throw invalid;
    await runNow({ set: { name: 'team-name', value: team.trim() } }).catch((error) => {
      throw error.code === 'E_BAD_SETTING' ? invalid : error;
    });
    if (isShown() && !colleague()) showInvite();
  });
}

async function lookForColleague() {
  if (document.hidden || !state.online || colleague()) return;
  await readDirectory().catch(() => {}); // the next poll retries
  const joined = colleague();
  if (joined) toast(`${labelOf(joined.name)} has joined your team.`);
}

function dismiss() {
  store('knows first run', '1');
  guideFirstRun();
  $('text').focus();
}

// guideFirstRun shows the next step, or removes the banner if none is left.
export function guideFirstRun() {
  const notice = document.getElementById('notice'); // missing once the user has signed out
  if (!notice || !isTeamNew()) {
    clearInterval(pollTimer);
    pollTimer = 0;
    return line.remove();
  }
  pollTimer ||= setInterval(lookForColleague, POLL_MS);
  const isNamed = Boolean(state.hello.policy.teamName);
  const request = colleague()
    ? 'Your team has no name yet.'
    : 'Welcome! You are an administrator of this new team. Start by giving it a name.';
  const text = isNamed ? 'You are the only member so far. Invite your colleagues.' : request;
  const next = isNamed
    ? button('Invite a colleague', showInvite, '.primary')
    : button('Name your team', askForTeamName, '.primary');
  if (line.firstChild?.textContent !== text)
    fill(line, el('p', text), el('div.buttons', next, button('Dismiss', dismiss, '.quiet')));
  if (!line.isConnected) notice.before(line);
}
