// This script moves the History page to another point in time without a reload, and parses times in
// the user's time zone.
{
  const range = document.createElement('input')
  range.type = 'range'
  range.setAttribute('aria-label', 'Point in time shown on all pages')
  let wanted = '' // URL of the point in time to load next
  let loading = false

  // place positions the slider under the timeline at the time being viewed.
  function place() {
    const line = document.getElementById('line')
    if (!line || loading) return
    const { from, to, at } = line.dataset
    if (!range.isConnected) document.getElementById('handle').append(document.createElement('span'), range)
    range.min = from
    range.max = to
    range.step = Math.max(1, Math.round((to - from) / 720))
    // The timeline ends in the future. Now is the first step there, so that one step back is in the past.
    range.value = at || Number(from) + Math.ceil((Date.now() / 1000 - from) / range.step) * range.step
    tell(!at)
  }

  const isNow = () => range.value * 1000 > Date.now()
  function tell(now) { range.setAttribute('aria-valuetext', now ? 'now' : clock.format(range.value * 1000)) }

  range.addEventListener('input', () => {
    const url = new URL(location.href)
    url.searchParams.delete('at')
    url.searchParams.delete('end')
    if (!isNow()) {
      url.searchParams.set('at', new Date(range.value * 1000).toISOString())
      url.searchParams.set('end', range.max) // keep the timeline in place while the slider moves
    }
    tell(isNow())
    wanted = url.href
    if (!loading) load()
  })

  // load shows the most recently selected point in time and skips the ones selected in between.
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
      } catch { /* the page already shows that the replica is unreachable */ }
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

  // zoneOf returns the user's UTC offset at a given time, such as +01:00.
  function zoneOf(date) {
    const minutes = -date.getTimezoneOffset()
    const two = n => String(Math.floor(Math.abs(n))).padStart(2, '0')
    return (minutes < 0 ? '-' : '+') + two(minutes / 60) + ':' + two(minutes % 60)
  }

  // printedAs returns the latest time within a year that the pages print as the given text, or null.
  // Names and their order depend on the user's language, so it formats candidates instead of parsing.
  function printedAs(text) {
    const words = printed => printed.replace(/\s+/g, ' ').trim()
    const [, ...time] = [...text.matchAll(/\b(\d\d?)[:.](\d\d)[:.](\d\d)\b/g)].at(-1) ?? []
    if (!time.length) return null
    const now = new Date()
    for (let days = 0; days <= 366; days++) {
      const first = new Date(now.getFullYear(), now.getMonth(), now.getDate() - days, ...time)
      const repeated = new Date(first.getTime() + 3600_000) // at the end of daylight saving time
      const found = [repeated, first].find(date => date <= now && [today, clock].some(format => words(format.format(date)) === words(text)))
      if (found) return found
    }
    return null
  }

  // asShown parses a time copied from a page, such as 19:23:30 CET, or one such as 8:59:18 AM. Any
  // other input (an index, 10m, a time with an offset) is returned unchanged.
  function asShown(typed) {
    const printed = printedAs(typed)
    if (printed) return printed.toISOString()
    const text = typed.replaceAll('\u202f', ' ') // some browsers put this space before AM
    if (!/^[A-Z][a-z]{2} \d|\d [AP]M/.test(text)) return typed
    const dated = /\d{4}/.test(text)
    const date = new Date(dated ? text : `${new Date().toDateString()} ${text}`)
    if (!dated && date > Date.now()) date.setDate(date.getDate() - 1) // a time later today means yesterday
    return isNaN(date) ? typed : date.toISOString()
  }

  // The server reads a time without a zone as UTC, but users mean their local time.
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
