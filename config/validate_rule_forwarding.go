package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

// checkForwardingKeys validates the keys of a rule that adjust the exchange with the worker.
func (l *loader) checkForwardingKeys(path string, r *Rule) {
	for i, edit := range r.RequestHeaders.Edit {
		l.checkHeaderEdit(indexPath(path+".request_headers.edit", i), edit, &r.RequestHeaders, ruletext.CheckRequestHeader)
	}
	for i, edit := range r.ResponseHeaders.Edit {
		l.checkHeaderEdit(indexPath(path+".response_headers.edit", i), edit, &r.ResponseHeaders, ruletext.CheckResponseHeader)
	}
	l.checkKeywordList(path+".replace_worker_errors", r.ReplaceWorkerErrors, "all", "none")
	l.checkKeywordList(path+".upgrade_protocols", r.UpgradeProtocols, "none")
	l.checkAJPAttributes(path+".ajp_attributes", r.AJPAttributes)
}

// coversHeader reports whether a header name or pattern includes the given name.
func coversHeader(nameOrPattern, name string) bool {
	if ruletext.IsHeaderPattern(nameOrPattern) {
		return ruletext.HeaderPattern(nameOrPattern).Matches(name)
	}
	return strings.EqualFold(nameOrPattern, name)
}

func (l *loader) checkHeaderEdit(path string, edit HeaderEdit, changes *HeaderChanges, checkName func(change, name string) error) {
	sameName := func(name string) bool { return coversHeader(name, edit.Name) }
	if err := checkHeaderName(ruletext.Edit, edit.Name, checkName); err != nil {
		l.addError(path+".name", err.Error(), "")
	} else if !changes.areTooMany() && slices.ContainsFunc(slices.AppendSeq(slices.Clone(changes.Remove), maps.Keys(changes.Set)), sameName) {
		l.addError(path+".name", "is also listed under set or remove, which leaves nothing to edit", "")
	}
	if edit.Regex == "" {
		l.addError(path+".regex", "is required", "use ^ to prepend the replacement, or $ to append it")
	} else if pattern := l.compilePattern(path+".regex", edit.Regex, false); pattern != nil {
		if _, err := ruletext.ParseHeaderEdit(pattern, edit.Replacement, edit.All); err != nil {
			l.addError(path+".replacement", err.Error(), "")
		}
	}
}

// checkKeywordList rejects a list that is explicitly empty, or that combines one of the keywords
// with other values.
func (l *loader) checkKeywordList(path string, list []string, keywords ...string) {
	if len(list) == 0 && l.cfg.positions.contains(path) && !l.hasError(path) {
		l.addError(path, "must not be empty", "use [none] to turn the setting off for these requests")
	}
	for _, keyword := range keywords {
		if len(list) > 1 && slices.Contains(list, keyword) {
			l.addError(path, keyword+" cannot be combined with other values", "")
		}
	}
}

func (l *loader) checkAJPAttributes(path string, attributes map[string]string) {
	const encodingBytes = 7 // the attribute code, two lengths and two terminators
	size := 0
	for _, name := range sortedNames(attributes) {
		if err := ruletext.CheckAJPAttribute(name); err != nil {
			l.addError(joinPath(path, name), err.Error(), "")
		}
		size += len(name) + len(attributes[name]) + encodingBytes
	}
	if limit := int(l.cfg.Upstream.AJP.MaxPacketBytes); size > limit/2 {
		l.warn(path, fmt.Sprintf("take %d of the %d bytes of upstream.ajp.max_packet_bytes; a request that does not fit gets 431", size, limit))
	}
}
