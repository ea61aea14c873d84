package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// The shared settings are the `shared` keys of the configuration. They are replicated through the
// log, so all replicas switch to new values at the same entry.
//
// Each setting appears twice in this file: as a struct field and as a row of settingsFields. Add
// the row of a new setting to the sinceSchema group of the schema version that is not released yet.
// A group is encoded only if one of its fields is set, which is rejected until the state has that
// version. Until then, replicas with an older binary can read everything that is written. Never
// remove or reorder rows.

// Settings holds the shared settings. For keys that accept "auto", the zero value means auto.
type Settings struct {
	Voters            int
	DefaultBalancer   string
	MaxWorkers        int
	MaxAliases        int    // per worker
	MaxContexts       int    // per worker
	UseAlias          string // "auto", "true" or "false"
	NoContextStatus   int
	UnavailableStatus int
	Recalculation     int64 // in milliseconds
	RemoveDelay       int64 // how long the record of a removed worker is retained, in milliseconds
	Deterministic     bool  // true if shared.failover is "deterministic"
	Affinity          Affinity
	MaxAttempts       *int // nil means auto
	WaitWorker        *int // seconds; nil means auto
	Rules             []Rule
	Applications      []Application // requires schema version 4
	FloatingIPs       []string      // in canonical form; requires schema version 4
	ACME              ACMESettings  // requires schema version 4
	Zones             []Zone        // requires schema version 6
	Sites             []Site        // requires schema version 8
	ServeWithoutSite  bool          // requires schema version 11; see State.RequiresSite
}

// Affinity is shared.affinity. Nil pointers and empty names mean auto.
type Affinity struct {
	Mode      string // "none", "single" or "ranked"
	Delimiter string
	Cookie    string
	PathParam string
	Sticky    *bool
	Force     *bool
	Drop      *bool

	// Attributes of the affinity cookie that quorate sets for static workers. They require schema version 4.
	SameSite string // "strict", "lax" or "none"
	Secure   *bool
}

// settingsFields lists the keys below `shared`, in encoding order.
var settingsFields = fieldTable[Settings]{
	newField("voters", func(s *Settings) *int { return &s.Voters }, votersCodec, 0, validator("voters must be 1, 3, 5 or 7", oneOf(0, 1, 3, 5, 7))),
	newField("default_balancer", func(s *Settings) *string { return &s.DefaultBalancer }, balancerCodec, "mycluster",
		validator("default_balancer has bad value", func(v string) bool { return v != "" && len(v) <= 39 && isInfoSafe(v) })),
	newField("limits.workers", func(s *Settings) *int { return &s.MaxWorkers }, intCodec, 1000, validator("limits have bad value", notNegative[int])),
	newField("limits.aliases_per_worker", func(s *Settings) *int { return &s.MaxAliases }, intCodec, 10_000, validator("limits have bad value", notNegative[int])),
	newField("limits.contexts_per_worker", func(s *Settings) *int { return &s.MaxContexts }, intCodec, 10_000, validator("limits have bad value", notNegative[int])),
	newField("use_alias", func(s *Settings) *string { return &s.UseAlias }, stringCodec, "auto",
		validator("use_alias must be auto, true or false", oneOf("auto", "true", "false"))),
	newField("no_context_status", func(s *Settings) *int { return &s.NoContextStatus }, intCodec, 404, validator("a status must be 100 to 599", isHTTPStatus)),
	newField("unavailable_status", func(s *Settings) *int { return &s.UnavailableStatus }, intCodec, 503, validator("a status must be 100 to 599", isHTTPStatus)),
	newField("recalculation_interval", func(s *Settings) *int64 { return &s.Recalculation }, millisCodec, 5_000, validator("a duration has bad value", notNegative[int64])),
	newField("remove_delay", func(s *Settings) *int64 { return &s.RemoveDelay }, millisCodec, 10_000, validator("a duration has bad value", notNegative[int64])),
	newField("failover", func(s *Settings) *bool { return &s.Deterministic }, failoverCodec, true, nil),
	{group: fieldTable[Settings]{
		newField("affinity.mode", func(s *Settings) *string { return &s.Affinity.Mode }, stringCodec, "single",
			validator("affinity.mode must be none, single or ranked", oneOf("none", "single", "ranked"))),
		newField("affinity.delimiter", func(s *Settings) *string { return &s.Affinity.Delimiter }, stringCodec, ".", validator("affinity has too long a name", isShortName)),
		newField("affinity.cookie", func(s *Settings) *string { return &s.Affinity.Cookie }, autoStringCodec, "", validator("affinity has too long a name", isShortName)),
		newField("affinity.path_parameter", func(s *Settings) *string { return &s.Affinity.PathParam }, autoStringCodec, "", validator("affinity has too long a name", isShortName)),
		newField("affinity.sticky", func(s *Settings) **bool { return &s.Affinity.Sticky }, autoBoolCodec, nil, nil),
		newField("affinity.force", func(s *Settings) **bool { return &s.Affinity.Force }, autoBoolCodec, nil, nil),
		newField("affinity.remove", func(s *Settings) **bool { return &s.Affinity.Drop }, autoBoolCodec, nil, nil),
	}},
	newField("max_attempts", func(s *Settings) **int { return &s.MaxAttempts }, autoIntCodec, nil, nil),
	newField("wait_worker", func(s *Settings) **int { return &s.WaitWorker }, autoIntCodec, nil, nil),
	newField("rules", func(s *Settings) *[]Rule { return &s.Rules }, rulesCodec, nil, nil),
	sinceSchema(4, fieldTable[Settings]{
		newField("affinity.same_site", func(s *Settings) *string { return &s.Affinity.SameSite }, autoStringCodec, "",
			validator("affinity.same_site must be strict, lax or none", oneOf("", "strict", "lax", "none"))),
		newField("affinity.secure", func(s *Settings) **bool { return &s.Affinity.Secure }, autoBoolCodec, nil, nil),
		newField("applications", func(s *Settings) *[]Application { return &s.Applications }, applicationsCodec, nil, checkApplications),
		newField("floating_ips", func(s *Settings) *[]string { return &s.FloatingIPs }, hostsCodec, nil,
			validator("floating_ips has bad value", func(list []string) bool { return isNameSet(list, MaxFloatingIPs) })),
		{group: acmeSettingsFields},
		sinceSchema(zonesSchema, fieldTable[Settings]{
			newField("zones", func(s *Settings) *[]Zone { return &s.Zones }, zonesCodec, nil, checkZones),
			sinceSchema(declaredSitesSchema, fieldTable[Settings]{
				newField("sites", func(s *Settings) *[]Site { return &s.Sites }, sitesCodec, nil, checkSites),
				sinceSchema(siteRequiredSchema, fieldTable[Settings]{
					newField("serve_without_site", func(s *Settings) *bool { return &s.ServeWithoutSite }, boolCodec, false, nil),
				}),
			}),
		}),
	}),
}

// DefaultSettings returns the defaults of the `shared` section.
func DefaultSettings() Settings { return settingsFields.defaults() }

// Defaults of schema version 1 that have since changed.
const (
	schema1MaxAliases  = 100
	schema1MaxContexts = 500
)

// initialSettings returns the settings of the empty state. They must never change, because every
// log is replayed on top of them.
func initialSettings() Settings {
	s := DefaultSettings()
	s.MaxAliases, s.MaxContexts = schema1MaxAliases, schema1MaxContexts
	return s
}

// clone returns a deep copy of s.
func (s *Settings) clone() Settings { return settingsFields.clone(s) }

func (s *Settings) write(w *canonical.Writer)       { settingsFields.write(w, s) }
func (s *Settings) read(r *canonical.Reader)        { settingsFields.read(r, s) }
func (s *Settings) withPseudonyms(n Names) Settings { return settingsFields.withPseudonyms(s, n) }

// check returns the reason why s is invalid in the given schema version, or "". The text is stored
// in the dedupe window and hashed, so it must never change.
func (s *Settings) check(version uint16) string {
	if mess := settingsFields.check(s); mess != "" {
		return mess
	}
	if key := settingsFields.unsupportedField(s, version); key != "" {
		return needsUpgrade(key)
	}
	if why := unsupportedApplicationField(s.Applications, version); why != "" {
		return why
	}
	if why := s.checkSiteBalancers(); why != "" {
		return why
	}
	if len(s.ACME.Hosts) > 0 && !s.ACME.AcceptTerms {
		return "shared.acme.hosts requires shared.acme.accept_terms: true"
	}
	return checkRules(s.Rules, version)
}

// Size estimates the encoded size of the rules, applications, ACME settings, zones and sites.
func (s *Settings) Size() int {
	return rulesCodec.size(s.Rules) + applicationsCodec.size(s.Applications) + acmeSettingsFields.size(s) + zonesCodec.size(s.Zones) + sitesCodec.size(s.Sites)
}

// Differences describes each key below `shared` that differs between s and b, for example as
// "voters 3 -> 5".
func (s *Settings) Differences(b *Settings) (list []string) {
	for l := range settingsFields.fields() {
		if !l.same(s, b) {
			text := l.key + " " + l.text(s) + " -> " + l.text(b)
			switch l.key {
			case "applications":
				text += describeListChanges(l.key, applicationFields, s.Applications, b.Applications)
			case "zones":
				text += describeListChanges(l.key, zoneFields, s.Zones, b.Zones)
			case "sites":
				text += describeListChanges(l.key, siteFields, s.Sites, b.Sites)
			}
			list = append(list, text)
		}
	}
	return list
}

// ChangedKeys lists the keys that differ between s and b, such as shared.rules.
func (s *Settings) ChangedKeys(b *Settings) (keys []string) {
	for l := range settingsFields.fields() {
		if s != b && !l.same(s, b) {
			keys = append(keys, "shared."+l.key)
		}
	}
	return keys
}

// validator returns a function that checks a value with the given predicate. That function returns
// "" for a valid value, and the given error text otherwise.
func validator[T any](text string, be func(T) bool) func(T) string {
	return func(v T) string {
		if be(v) {
			return ""
		}
		return text
	}
}

func oneOf[T comparable](list ...T) func(T) bool {
	return func(v T) bool { return slices.Contains(list, v) }
}

func notNegative[T int | int64](v T) bool { return v >= 0 }
func isHTTPStatus(v int) bool             { return v >= 100 && v <= 599 }
func isShortName(v string) bool           { return len(v) <= maxName }

// isNameSet reports whether list has at most limit names, all different. It does not parse the
// names, because a pseudonymized log has others in their place.
func isNameSet(list []string, limit int) bool {
	for i, name := range list {
		isValid := name != "" && isShortName(name) && isInfoSafe(name)
		isRepeated := slices.Contains(list[:i], name)
		if i >= limit || !isValid || isRepeated {
			return false
		}
	}
	return true
}

// withText returns a copy of k that uses the given function to format and compare values.
func (k fieldCodec[T]) withText(text func(T) string) fieldCodec[T] {
	k.text, k.same = text, nil
	return k
}

// withRename returns a copy of k that replaces names with pseudonyms by calling rename.
func (k fieldCodec[T]) withRename(rename func(Names, T) T) fieldCodec[T] {
	k.rename = rename
	return k
}

// Codecs for the value types of the settings.
var (
	intCodec = fieldCodec[int]{
		write: func(w *canonical.Writer, v int) { w.Int(int64(v)) },
		read:  func(r *canonical.Reader) int { return int(r.Int()) },
		text:  strconv.Itoa,
		same:  isEqual[int],
	}
	votersCodec = intCodec.withText(func(v int) string {
		if v == 0 {
			return "auto"
		}
		return strconv.Itoa(v)
	})
	autoIntCodec = fieldCodec[*int]{
		write: canonical.WriteOpt[int],
		read:  canonical.ReadOpt[int],
		text:  orAuto(strconv.Itoa),
		clone: clonePtr[int],
	}
	millisCodec = fieldCodec[int64]{
		write: (*canonical.Writer).Int,
		read:  (*canonical.Reader).Int,
		same:  isEqual[int64],
		text: func(ms int64) string {
			if ms%1000 == 0 {
				return strconv.FormatInt(ms/1000, 10) + "s"
			}
			return strconv.FormatInt(ms, 10) + "ms"
		},
	}
	boolCodec = fieldCodec[bool]{
		write: (*canonical.Writer).Bool,
		read:  (*canonical.Reader).Bool,
		text:  strconv.FormatBool,
		same:  isEqual[bool],
	}
	failoverCodec = boolCodec.withText(func(deterministic bool) string {
		if deterministic {
			return "deterministic"
		}
		return "load_balanced"
	})
	autoBoolCodec = fieldCodec[*bool]{
		write: (*canonical.Writer).OptBool,
		read:  (*canonical.Reader).OptBool,
		text:  orAuto(strconv.FormatBool),
		clone: clonePtr[bool],
	}
	stringCodec = fieldCodec[string]{
		write: (*canonical.Writer).Str,
		read:  (*canonical.Reader).Str,
		same:  isEqual[string],
		text:  func(v string) string { return v },
		size:  func(v string) int { return len(v) },
	}
	autoStringCodec = stringCodec.withText(func(v string) string {
		if v == "" {
			return "auto"
		}
		return v
	})
	balancerCodec = stringCodec.withRename(func(n Names, v string) string { return n("b", v) })
	pathCodec     = stringCodec.withRename(func(n Names, v string) string { return string(n.renamePath(Path(v))) })
	targetCodec   = stringCodec.withRename(func(n Names, v string) string {
		if v == "" {
			return ""
		}
		return "/" + n("target", v)
	})
	stringsCodec = fieldCodec[[]string]{
		write: canonical.WriteStrings[string],
		read:  canonical.ReadStrings[string],
		text:  func(list []string) string { return "[" + strings.Join(list, " ") + "]" },
		same:  slices.Equal[[]string],
		clone: slices.Clone[[]string],
		size: func(list []string) (n int) {
			for _, s := range list {
				n += 1 + len(s)
			}
			return n
		},
	}
	hostsCodec = stringsCodec.withRename(Names.renameHosts)
	rulesCodec = listCodec(ruleFields)
)

// listCodec returns the codec for a list of records that t describes.
func listCodec[R any](t fieldTable[R]) fieldCodec[[]R] {
	return fieldCodec[[]R]{
		write: func(w *canonical.Writer, list []R) {
			w.Array(len(list))
			for i := range list {
				t.write(w, &list[i])
			}
		},
		read: func(in *canonical.Reader) []R {
			return canonical.ReadList(in, func() (r R) { t.read(in, &r); return })
		},
		text: func(list []R) string { return strconv.Itoa(len(list)) },
		same: func(a, b []R) bool {
			if len(a) != len(b) {
				return false
			}
			for i := range a {
				if !t.same(&a[i], &b[i]) {
					return false
				}
			}
			return true
		},
		size: func(list []R) (n int) {
			for i := range list {
				n += 8 + t.size(&list[i])
			}
			return n
		},
		clone: func(list []R) []R {
			copies := slices.Clone(list)
			for i := range copies {
				t.deepCopy(&copies[i])
			}
			return copies
		},
		rename: func(n Names, list []R) []R {
			return mapSlice(list, func(r R) R { return t.withPseudonyms(&r, n) })
		},
	}
}

func isEqual[T comparable](a, b T) bool { return a == b }

func orAuto[T any](text func(T) string) func(*T) string {
	return func(p *T) string {
		if p == nil {
			return "auto"
		}
		return text(*p)
	}
}

func clonePtr[T any](p *T) *T {
	if p == nil {
		return nil
	}
	v := *p
	return &v
}
