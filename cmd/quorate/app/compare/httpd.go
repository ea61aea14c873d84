package compare

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/internal/ruletext"
)

// maxSpread is the number of hosts on which a path is requested, in addition to its own host.
const maxSpread = 16

// A site collects the hosts and paths of an httpd configuration. The report of a conversion does not
// show where sections end, so a directive is attributed to the last <VirtualHost> before it. A wrong
// guess only costs a request, and each path is also tried on other hosts.
type site struct {
	hosts    []string
	paths    []place
	roots    []place // from DocumentRoot and Alias
	copyDir  string
	listings map[string][]string
}

// A place is a URL path, and the local directory that it maps to, if any.
type place struct {
	host     *string // the virtual host's ServerName, which can follow the directive
	url, dir string
}

var (
	quoted    = regexp.MustCompile(`'([^']*)'|m#([^#]*)#`)
	wildcards = strings.NewReplacer("*", "x", "?", "x")
)

// AddHTTPD adds requests for the hosts and paths of an httpd configuration to s. The items come from
// migrate.Convert, and copyDir is its Root option. The first of the additional hosts reaches the
// default virtual host. It returns all hosts.
func AddHTTPD(s *Sample, items []migrate.Item, copyDir string, hosts ...string) []string {
	items = slices.Clone(items)
	slices.SortStableFunc(items, func(a, b migrate.Item) int { return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line) })
	c := &site{copyDir: copyDir, listings: map[string][]string{}, hosts: slices.Clone(hosts)}
	var sections []func() // evaluated when all roots are known
	host := new(string)
	var file, serverRoot, directory string
	for _, it := range items {
		name := strings.ToLower(it.Directive)
		if it.File != file || name == "virtualhost" {
			host = new(string)
			file = it.File
			directory = ""
		}
		value, isRegex := strings.CutPrefix(it.Value, "~ ")
		name, isMatch := strings.CutSuffix(name, "match")
		first, rest, _ := strings.Cut(value, " ")
		value = strings.Trim(value, `"`)
		isRegex = isRegex || isMatch || name == "rewriterule"
		switch name {
		case "serverroot":
			serverRoot = value
		case "servername", "serveralias":
			for h := range strings.FieldsSeq(value) {
				h = HostName(wildcards.Replace(h[strings.LastIndex(h, "/")+1:]))
				c.hosts = append(c.hosts, h)
				*host = cmp.Or(*host, h)
			}
		case "documentroot":
			c.roots = append(c.roots, place{host, "/", value})
		case "location":
			c.addPaths(host, examples(value, isRegex), isRegex)
		case "alias", "scriptalias", "proxypass", "jkmount", "jkunmount", "rewriterule", "redirect", "redirectpermanent", "redirecttemp":
			if name == "redirect" && !strings.ContainsAny(first, "/^$.") { // a status
				first, _, _ = strings.Cut(rest, " ")
			}
			if name == "alias" && !isRegex && rest != "" {
				c.roots = append(c.roots, place{host, first, strings.Trim(rest, `"`)})
			}
			c.addPaths(host, examples(strings.Replace(first, "|/", "/", 1), isRegex), isRegex)
		case "rewritecond":
			pattern, _, _ := strings.Cut(rest, " ")
			c.addCondition(host, first, examples(strings.TrimLeft(pattern, "!="), true))
		case "if", "elseif":
			for _, m := range quoted.FindAllStringSubmatch(it.Value, -1) {
				c.addCondition(host, value, examples(m[1]+m[2], m[2] != ""))
			}
		case "directory":
			own := host
			directory = value
			sections = append(sections, func() { c.addDirectory(own, examples(value, isRegex), isRegex) })
		case "files":
			own, parent := host, directory
			sections = append(sections, func() { c.addFiles(own, parent, value, isRegex) })
		}
	}
	for i := range c.roots {
		r := &c.roots[i]
		if !path.IsAbs(r.dir) && !filepath.IsAbs(r.dir) {
			r.dir = path.Join(serverRoot, r.dir)
		}
		c.addListing(*r, func(string) bool { return true })
	}
	for _, add := range sections {
		add()
	}
	slices.Sort(c.hosts)
	c.hosts = slices.DeleteFunc(slices.Compact(c.hosts), func(h string) bool { return h == "" })
	for _, h := range c.hosts {
		s.Add(Request{"GET", h, "/"})
		s.Add(Request{"GET", h, "/x/x?x=1"})
	}
	for i, p := range c.paths {
		target := escape(p.url, unsafeInPath)
		s.Add(Request{"GET", cmp.Or(*p.host, hosts[0]), target})
		for k := range min(maxSpread, len(c.hosts)) {
			s.Add(Request{"GET", c.hosts[(i*maxSpread+k)%len(c.hosts)], target})
		}
	}
	return c.hosts
}

// addPaths adds each path, a path below it and a near miss. Only the example of a regular expression
// can lack the leading slash.
func (c *site) addPaths(host *string, paths []string, isRegex bool) {
	for _, p := range paths {
		if isRegex && !strings.HasPrefix(p, "/") {
			if strings.HasPrefix(p, ".") {
				p = "x" + p
			}
			p = "/" + p
		}
		if base := strings.TrimSuffix(p, "/"); strings.HasPrefix(p, "/") {
			for _, url := range []string{cmp.Or(base, "/"), base + "/", base + "/x.html", cmp.Or(base, "/") + "x"} {
				c.paths = append(c.paths, place{host: host, url: url})
			}
		}
	}
}

// addCondition adds the values with which a condition compares the host or the path.
func (c *site) addCondition(host *string, condition string, values []string) {
	for _, v := range values {
		if strings.HasPrefix(v, "/") && strings.Contains(condition, "REQUEST_URI") {
			c.addPaths(host, []string{v}, false)
		} else if strings.Contains(condition, "HTTP_HOST") || strings.Contains(condition, "SERVER_NAME") {
			c.hosts = append(c.hosts, HostName(strings.Trim(v, ".")))
		}
	}
}

// rootsFor returns the roots to which a section of a virtual host might apply.
func (c *site) rootsFor(host *string) []place {
	return slices.DeleteFunc(slices.Clone(c.roots), func(r place) bool {
		isOfOtherHost := *host != "" && *r.host != "" && *host != *r.host
		return len(c.roots) > maxSpread && isOfOtherHost
	})
}

// locate returns the URL paths at which a local directory is published.
func (c *site) locate(host *string, dir string) (found []place) {
	for _, r := range c.rootsFor(host) {
		if rest, ok := strings.CutPrefix(path.Clean(dir)+"/", path.Clean(r.dir)+"/"); ok {
			found = append(found, place{r.host, path.Join(r.url, rest), dir})
		}
	}
	return found
}

// addDirectory adds the paths of a <Directory> section, given examples of its name.
func (c *site) addDirectory(host *string, dirs []string, isRegex bool) {
	for _, dir := range dirs {
		found := c.locate(host, dir)
		if found == nil && isRegex { // such as /\.git/, which matches below any root
			for _, r := range c.rootsFor(host) {
				found = append(found, place{r.host, path.Join(r.url, dir), path.Join(r.dir, dir)})
			}
		}
		for _, p := range found {
			c.addPaths(p.host, []string{p.url}, false)
			c.addListing(p, func(string) bool { return true })
		}
	}
}

// addFiles adds real and invented files that match a <Files> section, which might be nested in the
// <Directory> section for parent.
func (c *site) addFiles(host *string, parent, pattern string, isRegex bool) {
	matches := func(name string) bool { ok, _ := path.Match(pattern, name); return ok }
	if re, err := regexp.Compile(pattern); isRegex && err == nil {
		matches = re.MatchString
	}
	for _, p := range append(c.rootsFor(host), c.locate(host, parent)...) {
		for _, name := range examples(pattern, isRegex) {
			if !matches(name) || (strings.HasPrefix(name, ".") && matches("x"+name)) {
				name = "x" + name
			}
			c.paths = append(c.paths, place{host: p.host, url: path.Join(p.url, name)})
		}
		c.addListing(p, matches)
	}
}

// addListing adds a few real files below a directory whose names match: at most one per subdirectory
// and extension. A real file shows whether the content is exposed, which an invented name cannot.
func (c *site) addListing(p place, matches func(name string) bool) {
	const maxEntries, maxFiles = 2000, 12
	files, listed := c.listings[p.dir]
	if !listed {
		dir, entries := filepath.Join(c.copyDir, p.dir), 0
		if _, err := os.Stat(dir); err != nil {
			dir = p.dir
		}
		_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error { // the directory is optional
			if entries++; entries > maxEntries {
				return fs.SkipAll
			} else if err == nil && !d.IsDir() {
				files = append(files, name)
			}
			return nil
		})
		slices.SortStableFunc(files, func(a, b string) int { return strings.Count(a, "/") - strings.Count(b, "/") })
		c.listings[p.dir] = files
	}
	seen := map[string]bool{}
	for _, name := range files {
		if kind := path.Dir(name) + "/" + path.Ext(name); len(seen) < maxFiles && !seen[kind] && matches(path.Base(name)) {
			seen[kind] = true
			c.paths = append(c.paths, place{host: p.host, url: path.Join("/", p.url, escape(name, "%"))})
		}
	}
}

// lookaround matches the PCRE assertions that Go lacks.
var lookaround = regexp.MustCompile(`\(\?<?[=!]`)

// examples returns a few strings that match a wildcard pattern or a regular expression. A lookaround
// assertion is treated as an optional group, which yields examples on both sides of it.
func examples(pattern string, isRegex bool) []string {
	if pattern = strings.TrimPrefix(strings.Trim(pattern, `"`), "!"); !isRegex {
		return []string{wildcards.Replace(pattern)}
	}
	return ruletext.Examples(lookaround.ReplaceAllString(pattern, "(?:|"))
}
