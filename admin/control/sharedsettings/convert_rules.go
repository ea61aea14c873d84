package sharedsettings

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
)

// ruleInLog converts a configured rule to its replicated form. Maps become sorted lists, so that
// the encoding is deterministic.
func ruleInLog(r config.Rule) fsm.Rule {
	log := fsm.Rule{
		Hosts: r.Hosts, PathPrefix: r.PathPrefix, Action: r.Action, Balancer: r.Balancer, Status: r.Status, To: r.To,
		Path: r.Path, Ports: r.Ports, Methods: r.Methods, Scheme: r.Scheme, KeepPath: r.KeepPath,
		Root: r.Root, Index: r.Index, Fallback: r.Fallback, Precompressed: r.Precompressed,
		Body:              r.Body,
		AllowClients:      r.AllowClients,
		ClientCertificate: r.ClientCertificate,
		Auth:              authInLog(r.Auth),
		RateLimit:         rateLimitInLog(r.RateLimit),
		RedirectToHTTPS:   AutoToPtr(r.RedirectToHTTPS),
		ReplacePrefix:     r.ReplacePrefix,
		RewriteResponse:   AutoToPtr(r.RewriteResponse),
		Compress:          AutoToPtr(r.Compress),
		Cache:             cacheInLog(r.Cache),
		Trace:             AutoToPtr(r.Trace),
		Judge:             AutoToPtr(r.Judge),
		Log:               AutoToPtr(r.Log),
		BodyBytes:         (*int64)(AutoToPtr(r.BodyBytes)),
		ResponseTimeout:   r.ResponseTimeout.Or(0).Milliseconds(),
		RequestHeaders:    headerChangesInLog(r.RequestHeaders),
		ResponseHeaders:   headerChangesInLog(r.ResponseHeaders),

		ReplaceWorkerErrors: r.ReplaceWorkerErrors, EncodedSlash: r.EncodedSlash, EncodedBackslash: r.EncodedBackslash, UpgradeProtocols: r.UpgradeProtocols,
		AJPAttributes: HeadersInLog(r.AJPAttributes), RequestHeaderFiles: HeadersInLog(r.RequestHeaderFiles),
	}
	log.HostPatterns = slices.ContainsFunc(r.Hosts, ruletext.IsHostPattern)
	log.PathRegex = r.PathRegex
	log.RewritePath = r.RewritePath
	log.RewriteQuery = AutoToPtr(r.RewriteQuery)
	for _, c := range r.When {
		log.When = append(log.When, fsm.Condition(c))
	}
	log.Clients = networksInLog(r.Clients)
	for _, status := range slices.Sorted(maps.Keys(r.ErrorPages)) {
		n, _ := strconv.Atoi(status)
		log.ErrorPages = append(log.ErrorPages, fsm.ErrorPage{Status: n, Text: r.ErrorPages[status]})
	}
	return log
}

// RuleInFile is the inverse of ruleInLog.
func RuleInFile(r fsm.Rule) config.Rule {
	file := config.Rule{
		Hosts: r.Hosts, PathPrefix: r.PathPrefix, Action: r.Action, Balancer: r.Balancer, Status: r.Status, To: r.To,
		Path: r.Path, Ports: r.Ports, Methods: r.Methods, Scheme: r.Scheme, KeepPath: r.KeepPath,
		Root: r.Root, Index: r.Index, Fallback: r.Fallback, Precompressed: r.Precompressed,
		Body:              r.Body,
		AllowClients:      r.AllowClients,
		ClientCertificate: r.ClientCertificate,
		Auth:              authInFile(r.Auth),
		RateLimit:         rateLimitInFile(r.RateLimit),
		RedirectToHTTPS:   ptrToAuto(r.RedirectToHTTPS),
		ReplacePrefix:     r.ReplacePrefix,
		RewriteResponse:   ptrToAuto(r.RewriteResponse),
		Compress:          ptrToAuto(r.Compress),
		Cache:             cacheInFile(r.Cache),
		Trace:             ptrToAuto(r.Trace),
		Judge:             ptrToAuto(r.Judge),
		Log:               ptrToAuto(r.Log),
		BodyBytes:         ptrToAuto((*config.Size)(r.BodyBytes)),
		RequestHeaders:    headerChangesInFile(r.RequestHeaders),
		ResponseHeaders:   headerChangesInFile(r.ResponseHeaders),

		ReplaceWorkerErrors: r.ReplaceWorkerErrors, EncodedSlash: r.EncodedSlash, EncodedBackslash: r.EncodedBackslash, UpgradeProtocols: r.UpgradeProtocols,
		AJPAttributes: headersInFile(r.AJPAttributes), RequestHeaderFiles: headersInFile(r.RequestHeaderFiles),
	}
	file.PathRegex = r.PathRegex
	file.RewritePath = r.RewritePath
	file.RewriteQuery = ptrToAuto(r.RewriteQuery)
	for _, c := range r.When {
		file.When = append(file.When, config.Condition(c))
	}
	if r.ResponseTimeout > 0 {
		file.ResponseTimeout = config.Auto[time.Duration]{Given: true, Value: time.Duration(r.ResponseTimeout) * time.Millisecond}
	}
	file.Clients = networksInFile(r.Clients)
	for _, p := range r.ErrorPages {
		if file.ErrorPages == nil {
			file.ErrorPages = map[string]string{}
		}
		file.ErrorPages[strconv.Itoa(p.Status)] = p.Text
	}
	return file
}

func headerChangesInLog(c config.HeaderChanges) fsm.HeaderChanges {
	log := fsm.HeaderChanges{Set: HeadersInLog(c.Set), Add: HeadersInLog(c.Add), Remove: c.Remove}
	for _, edit := range c.Edit {
		log.Edit = append(log.Edit, fsm.HeaderEdit(edit))
	}
	return log
}

func headerChangesInFile(c fsm.HeaderChanges) config.HeaderChanges {
	file := config.HeaderChanges{Set: headersInFile(c.Set), Add: headersInFile(c.Add), Remove: c.Remove}
	for _, edit := range c.Edit {
		file.Edit = append(file.Edit, config.HeaderEdit(edit))
	}
	return file
}

// HeadersInLog converts configured headers to a list that is sorted by name.
func HeadersInLog(values map[string]string) (headers []fsm.Header) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		headers = append(headers, fsm.Header{Name: name, Value: values[name]})
	}
	return headers
}

func headersInFile(headers []fsm.Header) map[string]string {
	if len(headers) == 0 {
		return nil
	}
	values := make(map[string]string, len(headers))
	for _, h := range headers {
		values[h.Name] = h.Value
	}
	return values
}
