package auth

import (
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/quorate/quorate/internal/textfile"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/internal/local"
)

// This file holds the credentials that rules send to workers (request_header_files).

const maxHeaderValue = 8 << 10

func parseHeaderValue(text []byte) (*string, error) {
	text, err := textfile.Clean(text)
	if err != nil {
		return nil, err
	}
	value := strings.TrimSpace(string(text))
	if value == "" || len(value) > maxHeaderValue || strings.ContainsFunc(value, unicode.IsControl) {
		return nil, errors.New("must contain one line of at most 8 KiB")
	}
	return &value, nil
}

// CheckHeaderFile returns an error response if the file has no usable value.
func (a *Authenticator) CheckHeaderFile(file string) *local.Response {
	if _, err := a.headers.get(file); err != nil {
		return &local.Response{Status: 503, Outcome: outcome.ProxyError, Message: "The service is temporarily unavailable.", Headers: []string{"Retry-After: 1"},
			Reason: local.AuthFailed, Cause: fmt.Errorf("request_header_files: %v", err)}
	}
	return nil
}

// HeaderValue returns the last usable value of a file that has passed CheckHeaderFile.
func (a *Authenticator) HeaderValue(file string) string {
	f := a.headers.lookup(file)
	if f == nil { // its rule has been removed since the check
		f = a.headers.load(file)
	}
	if f.latest == nil {
		return ""
	}
	return *f.latest
}

// headerFiles lists the files of the current rules.
func (a *Authenticator) headerFiles() map[string]bool {
	names, rules := map[string]bool{}, a.rules.Load().Rules
	for i := range rules {
		for _, h := range rules[i].RequestHeaderFiles {
			names[h.Value] = true
		}
	}
	return names
}
