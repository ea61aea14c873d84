package fsm

// cacheSchema is the first schema version that has the rule key cache, and purges.
const cacheSchema = 11

// Cache is the rule key cache. For rule precedence, its fields together form one key.
type Cache struct {
	Enabled       *bool    // nil if the rule does not set the key
	TTL           int64    // in milliseconds: the lifetime of a response to an anonymous request, if it states none; 0 means none
	StaleFor      int64    // in milliseconds: how long an expired response can replace a failure; the default is filled in
	IgnoreCookies []string // cookie names; a final "*" matches the rest of a name
}

var cacheFields = fieldTable[Rule]{
	newField("cache", func(r *Rule) **bool { return &r.Cache.Enabled }, autoBoolCodec, nil, nil),
	newField("cache.ttl", func(r *Rule) *int64 { return &r.Cache.TTL }, millisCodec, 0, validator("a duration has bad value", notNegative[int64])),
	newField("cache.stale_for", func(r *Rule) *int64 { return &r.Cache.StaleFor }, millisCodec, 0, validator("a duration has bad value", notNegative[int64])),
	newField("cache.ignore_cookies", func(r *Rule) *[]string { return &r.Cache.IgnoreCookies }, cookieNamesCodec, nil,
		validator("a cookie name has bad value", allSatisfy(isHeaderName))),
}

var cookieNamesCodec = stringsCodec.withRename(func(n Names, list []string) []string {
	return mapSlice(list, func(name string) string { return n("text", name) })
})
