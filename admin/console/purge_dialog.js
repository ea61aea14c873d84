
// This script shows the result of a purge. Only the API's response has it, so the form stays in place.

// showPurge shows the response to a purge, or clears the previous one.
function showPurge(form, answer) {
  const place = form.querySelector('.purged')
  if (!place) return
  const scope = answer?.host ? `the URLs that start with ${answer.host}${answer.prefix}` : `the paths that start with ${answer?.prefix}, for all hosts`
  place.querySelector('.outcome').textContent = answer ? `Every replica has purged ${scope}.` : ''
  place.querySelector('.problem').textContent = answer?.warnings.map(text => `Warning: ${text}.`).join(' ') ?? ''
  if (answer) delete form.dataset.typed
}
