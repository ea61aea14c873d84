package fsm

import (
	"slices"
	"strconv"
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
	UseAlias          string // auto, true, false
	NoContextStatus   int
	UnavailableStatus int
	Recalculation     int64 // ms
	RemoveDelay       int64 // ms
	Deterministic     bool  // failover: deterministic
	Affinity          Affinity
	MaxAttempts       *int // nil means auto
	WaitWorker        *int // seconds; nil means auto
	Rules             []Rule
}

// Affinity is shared.affinity. Nil pointers and empty names mean auto.
type Affinity struct {
	Mode      string // none, single, ranked
	Delimiter string
	Cookie    string
	PathParam string
	Sticky    *bool
	Force     *bool
	Drop      *bool

	// Attributes of the affinity cookie that quorate sets for static workers. They require schema version 4.
	SameSite string // strict, lax, none
	Secure   *bool
}

// settingsFields lists the keys below `shared`, in encoding order.
var settings = table[Settings]{
	field("voters", func(s *Settings) *int { return &s.Voters }, voters, 0, must("voters must be 1, 3, 5 or 7", in(0, 1, 3, 5, 7))),
	field("default_balancer", func(s *Settings) *string { return &s.DefaultBalancer }, balancerName, "mycluster",
		must("default_balancer has bad value", func(v string) bool { return v != "" && len(v) <= 39 && plain(v) })),
	field("limits.workers", func(s *Settings) *int { return &s.MaxWorkers }, number, 1000, must("limits have bad value", notNegative[int])),
	field("limits.aliases_per_worker", func(s *Settings) *int { return &s.MaxAliases }, number, 10_000, must("limits have bad value", notNegative[int])),
	field("limits.contexts_per_worker", func(s *Settings) *int { return &s.MaxContexts }, number, 10_000, must("limits have bad value", notNegative[int])),
	field("use_alias", func(s *Settings) *string { return &s.UseAlias }, word, "auto",
		must("use_alias must be auto, true or false", in("auto", "true", "false"))),
	field("no_context_status", func(s *Settings) *int { return &s.NoContextStatus }, number, 404, must("a status must be 100 to 599", httpStatus)),
	field("unavailable_status", func(s *Settings) *int { return &s.UnavailableStatus }, number, 503, must("a status must be 100 to 599", httpStatus)),
	field("recalculation_interval", func(s *Settings) *int64 { return &s.Recalculation }, span, 5_000, must("a duration has bad value", notNegative[int64])),
	field("remove_delay", func(s *Settings) *int64 { return &s.RemoveDelay }, span, 10_000, must("a duration has bad value", notNegative[int64])),
	field("failover", func(s *Settings) *bool { return &s.Deterministic }, failover, true, nil),
	{group: table[Settings]{
		field("affinity.mode", func(s *Settings) *string { return &s.Affinity.Mode }, word, "single",
			must("affinity.mode must be none, single or ranked", in("none", "single", "ranked"))),
		field("affinity.delimiter", func(s *Settings) *string { return &s.Affinity.Delimiter }, word, ".", must("affinity has too long a name", short)),
		field("affinity.cookie", func(s *Settings) *string { return &s.Affinity.Cookie }, autoWord, "", must("affinity has too long a name", short)),
		field("affinity.path_parameter", func(s *Settings) *string { return &s.Affinity.PathParam }, autoWord, "", must("affinity has too long a name", short)),
		field("affinity.sticky", func(s *Settings) **bool { return &s.Affinity.Sticky }, autoBool, nil, nil),
		field("affinity.force", func(s *Settings) **bool { return &s.Affinity.Force }, autoBool, nil, nil),
		field("affinity.remove", func(s *Settings) **bool { return &s.Affinity.Drop }, autoBool, nil, nil),
	}},
	field("max_attempts", func(s *Settings) **int { return &s.MaxAttempts }, autoNumber, nil, nil),
	field("wait_worker", func(s *Settings) **int { return &s.WaitWorker }, autoNumber, nil, nil),
	field("rules", func(s *Settings) *[]Rule { return &s.Rules }, ruleList, nil, nil),
	later(4, table[Settings]{
		field("affinity.same_site", func(s *Settings) *string { return &s.Affinity.SameSite }, autoWord, "",
			must("affinity.same_site must be strict, lax or none", in("", "strict", "lax", "none"))),
		field("affinity.secure", func(s *Settings) **bool { return &s.Affinity.Secure }, autoBool, nil, nil),
	}),
}

// Raised returns a copy of s in which limits that still have their schema version 1 defaults are
// replaced by those of own. The leader proposes the result together with the upgrade to version 2,
// and passes its own configuration as own.
func (s *Settings) Raised(own *Settings) Settings {
	r := s.clone()
	if r.MaxAliases == firstMaxAliases {
		r.MaxAliases = own.MaxAliases
	}
	if r.MaxContexts == firstMaxContexts {
		r.MaxContexts = own.MaxContexts
	}
	return r
}

// DefaultSettings returns the defaults of the `shared` section.
func DefaultSettings() Settings { return settings.defaults() }

// Defaults of schema version 1 that have since changed.
const (
	firstMaxAliases  = 100
	firstMaxContexts = 500
)

// initialSettings returns the settings of the empty state. They must never change, because every
// log is replayed on top of them.
func firstSettings() Settings {
	s := DefaultSettings()
	s.MaxAliases, s.MaxContexts = firstMaxAliases, firstMaxContexts
	return s
}

// clone returns a deep copy of s.
func (s *Settings) clone() Settings { return settings.clone(s) }

func (s *Settings) write(w *writer)          { settings.write(w, s) }
func (s *Settings) read(r *reader)           { settings.read(r, s) }
func (s *Settings) renamed(n Names) Settings { return settings.renamed(s, n) }

// check returns the reason why s is invalid in the given schema version, or "". The text is stored
// in the dedupe window and hashed, so it must never change.
func (s *Settings) check(version uint16) string {
	if mess := settings.check(s); mess != "" {
		return mess
	}
	if key := settings.newer(s, version); key != "" {
		return needsUpgrade(key)
	}
	return checkRules(s.Rules, version)
}

// Size estimates the encoded size of the rules.
func (s *Settings) Size() int { return ruleList.size(s.Rules) }

// Differences describes each key below `shared` that differs between s and b, for example as
// "voters 3 -> 5".
func (s *Settings) Differences(b *Settings) (list []string) {
	for l := range settings.fields() {
		if !l.same(s, b) {
			list = append(list, l.key+" "+l.text(s)+" -> "+l.text(b))
		}
	}
	return list
}

// validator returns a function that returns "" for a valid value and text for an invalid one.
func must[T any](text string, be func(T) bool) func(T) string {
	return func(v T) string {
		if be(v) {
			return ""
		}
		return text
	}
}

func in[T comparable](list ...T) func(T) bool {
	return func(v T) bool { return slices.Contains(list, v) }
}

func notNegative[T int | int64](v T) bool { return v >= 0 }
func httpStatus(v int) bool               { return v >= 100 && v <= 599 }
func short(v string) bool                 { return len(v) <= maxName }

// withText returns a copy of k that formats values with text.
func (k kind[T]) shown(text func(T) string) kind[T] {
	k.text = text
	return k
}

// withRename returns a copy of k that replaces names with pseudonyms by calling rename.
func (k kind[T]) named(rename func(Names, T) T) kind[T] {
	k.rename = rename
	return k
}

// Codecs for the value types of the settings.
var (
	number = kind[int]{
		write: func(w *writer, v int) { w.int(int64(v)) },
		read:  func(r *reader) int { return int(r.int()) },
		text:  strconv.Itoa,
	}
	voters = number.shown(func(v int) string {
		if v == 0 {
			return "auto"
		}
		return strconv.Itoa(v)
	})
	autoNumber = kind[*int]{
		write: writeOpt[int],
		read:  readOpt[int],
		text:  orAuto(strconv.Itoa),
		clone: clonePtr[int],
	}
	span = kind[int64]{
		write: (*writer).int,
		read:  (*reader).int,
		text: func(ms int64) string {
			if ms%1000 == 0 {
				return strconv.FormatInt(ms/1000, 10) + "s"
			}
			return strconv.FormatInt(ms, 10) + "ms"
		},
	}
	yesNo = kind[bool]{
		write: (*writer).bool,
		read:  (*reader).bool,
		text:  strconv.FormatBool,
	}
	failover = yesNo.shown(func(deterministic bool) string {
		if deterministic {
			return "deterministic"
		}
		return "load_balanced"
	})
	autoBool = kind[*bool]{
		write: (*writer).optBool,
		read:  (*reader).optBool,
		text:  orAuto(strconv.FormatBool),
		clone: clonePtr[bool],
	}
	word = kind[string]{
		write: (*writer).str,
		read:  (*reader).str,
		text:  func(v string) string { return v },
		size:  func(v string) int { return len(v) },
	}
	autoWord = word.shown(func(v string) string {
		if v == "" {
			return "auto"
		}
		return v
	})
	balancerName = word.named(func(n Names, v string) string { return n("b", v) })
	contextPath  = word.named(func(n Names, v string) string { return string(n.path(Path(v))) })
	target       = word.named(func(n Names, v string) string {
		if v == "" {
			return ""
		}
		return "/" + n("target", v)
	})
	words = kind[[]string]{
		write: writeStrings[string],
		read:  readStrings[string],
		same:  slices.Equal[[]string],
		clone: slices.Clone[[]string],
		size: func(list []string) (n int) {
			for _, s := range list {
				n += 1 + len(s)
			}
			return n
		},
	}
	hostList = words.named(Names.hosts)
	ruleList = listOf(ruleFields)
)

// listCodec returns the codec for a list of records that t describes.
func listOf[R any](t table[R]) kind[[]R] {
	return kind[[]R]{
		write: func(w *writer, list []R) {
			w.array(len(list))
			for i := range list {
				t.write(w, &list[i])
			}
		},
		read: func(in *reader) []R {
			return readList(in, func() (r R) { t.read(in, &r); return })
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
		clone: func(list []R) []R { return renamed(list, func(r R) R { return t.clone(&r) }) },
		rename: func(n Names, list []R) []R {
			return renamed(list, func(r R) R { return t.renamed(&r, n) })
		},
	}
}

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
