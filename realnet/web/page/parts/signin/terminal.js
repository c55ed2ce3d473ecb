// Signs in a client that can't use SSO or a passkey, by approving its code or creating a single-use password.

import { base64, utf8 } from '../../lib/bytes.js';
import { button, closeDialog, el, field, form, thisDialog } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { Refusal } from '../../net/refusals.js';
import { codeError, copyButton, plainCode, randomCode, showDialog } from './elements.js';
import { needFreshProof, runFresh } from './fresh.js';

const oneDevice = () =>
  !state.hello.policy.multiLogin &&
  el('p.hint', 'This team allows one device at a time, so the terminal will replace this browser’s session.');

// checkWay throws early if the account must first link SSO or set up 2FA, because no reauthentication would be enough.
function checkWay() {
  if (state.me.mustLink || state.me.mustEnrol)
    throw new Refusal(state.me.mustLink ? 'E_LINK_NEEDED' : 'E_FACTOR_NEEDED');
}

// approveTerminal prompts for a terminal's code. It never takes the code from the URL, so a link alone can't trick a
// user into approving.
export async function approveTerminal() {
  checkWay();
  await needFreshProof({ name: 'approve' });
  const warning = el(
    'p.caution',
    { id: 'approval-warning' },
    el('b', 'Never enter a code that someone else gave you.'),
    ` The terminal that shows the code will get full access as ${state.me.name}.`,
  );
  const input = field('Code from your terminal', 'code', {
    autocapitalize: 'characters',
    maxLength: 64,
    placeholder: 'XXXX-XXXX-XXXX-XXXX',
  });
  input.children[0].setAttribute('aria-describedby', warning.id);
  showDialog(
    'Approve a terminal',
    ['Run ', el('code', `parley login ${state.me.name} --browser`), ' and enter the code it shows.'],
    warning,
    oneDevice(),
    form(input, 'Approve', async (values) => {
      const [isShown, code] = [thisDialog(), plainCode(values.code)];
      if (!/^[a-z0-8]{16}$/i.test(code))
        throw codeError('The code has 16 letters and digits and never contains a 9. Check it against your terminal.');
      await runFresh({ approveDevice: { code } }, null, { name: 'approve' });
      if (!isShown()) return;
      showDialog(
        'Code approved',
        'Your terminal will sign in within a few seconds. If it keeps waiting, the code was mistyped.',
        el('div.buttons', button('Done', closeDialog, '.primary'), button('Enter it again', approveTerminal)),
      );
    }),
  );
}

export async function createSinglePassword() {
  checkWay();
  await needFreshProof({ name: 'single password' });
  const [isShown, password] = [thisDialog(), randomCode()];
  const hash = base64(new Uint8Array(await crypto.subtle.digest('SHA-256', utf8(password))));
  await runFresh({ createSinglePassword: { hash } }, null, { name: 'single password' });
  if (!isShown()) return;
  showDialog(
    'Your single-use password',
    `In the older client, sign in as ${state.me.name} with this password. It works once and expires in ten minutes. Do not share it.`,
    el('p.key', el('code.secret', { translate: false }, password)),
    oneDevice(),
    el('div.buttons', button('Done', closeDialog, '.primary'), copyButton(password)),
  );
}
