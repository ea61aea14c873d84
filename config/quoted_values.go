package config

import (
	"regexp"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// The keys whose values can be secrets, or can have secrets in their parameters.
var (
	secretKeys     = regexp.MustCompile(`\.(request_headers|ajp_attributes|health_check\.headers|health_headers)(\.|$)|\.when\[\d+\]\.(equals|regex)$|\]\.body$`)
	headerNameKeys = regexp.MustCompile(`\.request_headers\.(remove(\[\d+\])?|edit\[\d+\]\.name)$`)
	urlKeys        = regexp.MustCompile(`\.(to|url|sign_in_url|rewrite_path|replace_prefix|health_check\.path|health\.path)$`)
)

// maskQuotedValue returns the value of a key as an error or warning quotes it. These end up in the logs of
// pipelines, and in the status and the findings of doctor, which every role reads.
func maskQuotedValue(key, value string) string {
	switch {
	case value == "" || headerNameKeys.MatchString(key):
		return value
	case strings.Contains(key, ".request_header_files.") && !strings.HasPrefix(value, "/"): // a value in place of its file
		return "*"
	case secretKeys.MatchString(key):
		return "*"
	case urlKeys.MatchString(key):
		return fsm.MaskURLQuery(value)
	case strings.HasSuffix(key, ".rewrite_query"):
		return strings.TrimPrefix(fsm.MaskURLQuery("?"+value), "?")
	}
	return value
}
