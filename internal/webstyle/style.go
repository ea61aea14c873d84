// Package webstyle provides the style sheet shared by the console and the HTML reports.
package webstyle

import _ "embed"

// Pages is CSS for the head of a page. The page adds its own.
//
//go:embed pages.css
var Pages string
