
// This script shows search results while the user types.
{
  let later = 0
  document.addEventListener('input', e => {
    const form = e.target.closest('form[data-live]')
    if (!form || document.body.dataset.at) return // historical views have no stream and use the button
    clearTimeout(later)
    later = setTimeout(() => {
      const asked = [...new FormData(form)].filter(([, value]) => value !== '')
      history.replaceState(null, '', `?${new URLSearchParams(asked)}`)
      stream?.close()
      stream = null
      listen()
    }, 200)
  })
}
