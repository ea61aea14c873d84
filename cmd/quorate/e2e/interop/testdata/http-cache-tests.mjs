// Runs the client of http-cache-tests. Arguments: the package's directory and the URL of the cache.
// Prints a JSON object with an entry for each required test of a shared cache: "" if it has passed, otherwise the failure.
import { createRequire } from 'node:module'

const [directory, base] = process.argv.slice(2)
const require = createRequire(`${directory}/`)
const { runTests, getResults } = require('./client/runner.mjs')
const { determineTestResult } = require('./lib/display.mjs')
const suites = require('./tests/index.mjs').default

await runTests(suites, require('node-fetch'), false, base)

const results = getResults()
const failures = {}
for (const test of suites.flatMap(suite => suite.tests)) {
  if ((test.kind ?? 'required') !== 'required' || test.browser_only) continue
  const result = results[test.id]
  const [, , symbol] = determineTestResult(suites, test.id, results)
  if (symbol === '✅') {
    failures[test.id] = ''
  } else {
    failures[test.id] = result === true ? `depends on ${test.depends_on}` : result.join(': ')
  }
}
console.log(JSON.stringify(failures))
