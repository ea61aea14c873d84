// Package webstyle is what all pages that quorate makes have in common to the eye.
package webstyle

import _ "embed"

// Pages is CSS for the head of a page. The page adds its own.
//
//go:embed pages.css
var Pages string
