package fsm

// Auth specifies how a rule authenticates requests.
type Auth struct {
	Type       string // none, basic or forward; "" if the rule does not set auth
	UserHeader string // the header that carries the user name; "" selects the default

	File  string // basic: the htpasswd file on each replica
	Realm string
	Users []string // basic: the users that are allowed access; empty means all

	URL             string   // forward: the authentication service
	IdentityHeaders []string // forward: the service's response headers that the worker receives
	SignInURL       string   // forward: where browsers are redirected if the service responds with 401
	CAFile          string
	Timeout         int64 // in milliseconds; 0 selects the default

	RequestHeaders []Header // forward: headers that are set in the request to the service; requires schema version 10
}

// A RateLimit allows each client a number of requests per period.
type RateLimit struct {
	Requests int    // 0 means unlimited
	Per      int64  // in milliseconds; 0 if the rule does not set rate_limit
	Burst    int    // 0 means Requests
	Header   string // the request header that identifies a client; "" means its address
}

// authFields lists the fields of the rule keys auth and rate_limit.
var authFields = fieldTable[Rule]{
	newField("auth.type", func(r *Rule) *string { return &r.Auth.Type }, stringCodec, "",
		validator("a rule's auth.type must be none, basic or forward", oneOf("", "none", "basic", "forward"))),
	newField("auth.user_header", func(r *Rule) *string { return &r.Auth.UserHeader }, headerNameCodec, "", validator(badHeader, isOptionalHeaderName)),
	newField("auth.file", func(r *Rule) *string { return &r.Auth.File }, pathCodec, "", nil),
	newField("auth.realm", func(r *Rule) *string { return &r.Auth.Realm }, textCodec, "", validator(badHeader, isHeaderValue)),
	newField("auth.users", func(r *Rule) *[]string { return &r.Auth.Users }, usersCodec, nil, nil),
	newField("auth.url", func(r *Rule) *string { return &r.Auth.URL }, targetCodec, "", nil),
	newField("auth.identity_headers", func(r *Rule) *[]string { return &r.Auth.IdentityHeaders }, headerNamesCodec, nil, validator(badHeader, allSatisfy(isHeaderName))),
	newField("auth.sign_in_url", func(r *Rule) *string { return &r.Auth.SignInURL }, targetCodec, "", validator(badHeader, isHeaderValue)),
	newField("auth.ca_file", func(r *Rule) *string { return &r.Auth.CAFile }, pathCodec, "", nil),
	newField("auth.timeout", func(r *Rule) *int64 { return &r.Auth.Timeout }, millisCodec, 0, validator("a duration has bad value", notNegative[int64])),
	newField("rate_limit.requests", func(r *Rule) *int { return &r.RateLimit.Requests }, intCodec, 0, validator(badRateLimit, notNegative[int])),
	newField("rate_limit.per", func(r *Rule) *int64 { return &r.RateLimit.Per }, millisCodec, 0, validator(badRateLimit, notNegative[int64])),
	newField("rate_limit.burst", func(r *Rule) *int { return &r.RateLimit.Burst }, intCodec, 0, validator(badRateLimit, notNegative[int])),
	newField("rate_limit.header", func(r *Rule) *string { return &r.RateLimit.Header }, headerNameCodec, "", validator(badHeader, isOptionalHeaderName)),
}

const badRateLimit = "a rule's rate_limit must not be negative"

var (
	headerNameCodec = stringCodec.withRename(Names.renameHeader)
	usersCodec      = stringsCodec.withRename(func(n Names, list []string) []string {
		return mapSlice(list, func(name string) string { return n("user", name) })
	})
)

func isOptionalHeaderName(name string) bool { return name == "" || isHeaderName(name) }
