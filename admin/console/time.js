// time.js moves the page Time to another moment without loading it anew, and reads moments in the reader's zone.
{
  const range = document.createElement('input')
  range.type = 'range'
  range.setAttribute('aria-label', 'Point in time shown on all pages')
  let wanted = '' // the address of the moment to load next
  let loading = false

  // place puts the handle below the line, where the page is.
  function place() {
    const line = document.getElementById('line')
    if (!line || loading) return
    const { from, to, at } = line.dataset
    if (!range.isConnected) document.getElementById('handle').append(document.createElement('span'), range)
    range.min = from
    range.max = to
    range.step = Math.max(1, Math.round((to - from) / 720))
    range.value = at || to
    tell()
  }

  const isNow = () => range.value * 1000 > Date.now()
  function tell() { range.setAttribute('aria-valuetext', isNow() ? 'now' : clock.format(range.value * 1000)) }

  range.addEventListener('input', () => {
    const url = new URL(location.href)
    url.searchParams.delete('at')
    url.searchParams.delete('end')
    if (!isNow()) {
      url.searchParams.set('at', new Date(range.value * 1000).toISOString())
      url.searchParams.set('end', range.max) // the line stays while the handle moves
    }
    tell()
    wanted = url.href
    if (!loading) load()
  })

  // load shows the moment that is wanted. Moments that were passed meanwhile are left out.
  async function load() {
    loading = true
    while (wanted) {
      const address = wanted
      wanted = ''
      try {
        const answer = await fetch(address, { headers: { Accept: 'text/html' } })
        const page = new DOMParser().parseFromString(await answer.text(), 'text/html')
        if (wanted) continue
        range.setCustomValidity(answer.ok ? '' : page.querySelector('main .problem')?.textContent ?? answer.statusText)
        if (range.reportValidity()) show(address, page)
      } catch { /* the replica does not answer: the page says so by itself */ }
    }
    loading = false
  }

  function show(address, page) {
    history.replaceState(null, '', address)
    document.title = page.title
    if (page.body.dataset.at) document.body.dataset.at = page.body.dataset.at
    else delete document.body.dataset.at
    listen()
    showTimes(page)
    for (const part of ['header.top', '#past', '#main']) become(document.querySelector(part), page.querySelector(part))
  }

  // zoneOf is the reader's zone at a time: +01:00.
  function zoneOf(date) {
    const minutes = -date.getTimezoneOffset()
    const two = n => String(Math.floor(Math.abs(n))).padStart(2, '0')
    return (minutes < 0 ? '-' : '+') + two(minutes / 60) + ':' + two(minutes % 60)
  }

  // asShown reads a time that somebody has copied from a page: 8:59:18 AM UTC. All else stays as it is: an index, 10m, or a
  // time with its zone.
  function asShown(typed) {
    const text = typed.replaceAll('\u202f', ' ') // some browsers write it before AM
    if (!/^[A-Z][a-z]{2} \d|\d [AP]M/.test(text)) return typed
    const dated = /\d{4}/.test(text)
    const date = new Date(dated ? text : `${new Date().toDateString()} ${text}`)
    if (!dated && date > Date.now()) date.setDate(date.getDate() - 1) // today it is still to come
    return isNaN(date) ? typed : date.toISOString()
  }

  // The server takes a time without a zone for UTC. People mean their own.
  document.addEventListener('submit', e => {
    for (const field of e.target.querySelectorAll('input.moment')) {
      const [text, day, time = '00:00'] = /^(?:(\d{4}-\d\d-\d\d)[ T]?)?(\d\d?:\d\d(?::\d\d)?)?$/.exec(field.value.trim()) ?? []
      if (!text) {
        field.value = asShown(field.value)
        continue
      }
      const date = day ? new Date(`${day}T${time.padStart(5, '0')}`) : new Date()
      if (!isNaN(date)) field.value = (day ? day + 'T' : '') + time + zoneOf(date)
    }
  })
  for (const field of document.querySelectorAll('input.moment')) {
    if (/^\d{4}-.*Z$/.test(field.value)) field.value = new Date(field.value).toLocaleString('sv') // 2026-12-24 14:05:00
  }
  for (const note of document.querySelectorAll('.zone')) note.textContent = `Time zone: ${zone}`

  setInterval(place, 1000)
  place()
}
