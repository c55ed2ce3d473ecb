// How the playground gets a run: it asks the server that has sent the page.

/**
 * Edits and runs a plan. An error says why that cannot be done, in lower case and without a full stop.
 * @param {RunRequest} request @param {(text: string) => void} showProgress
 * @returns {Promise<string>} the picture, as JSON
 */
export async function requestRun({ plan, edit }, showProgress) {
  showProgress('Running the world…');
  const answer = await fetch('run', { method: 'POST', body: JSON.stringify({ plan, edit }) }).catch(() => {
    throw new Error('the simulator does not answer. Save the plan, and start parleysim play again');
  });
  if (!answer.ok) throw new Error(await answer.text());
  return answer.text();
}
