package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/textfile"
	"go.yaml.in/yaml/v3"
)

// The layout of a directory of shared settings.
const (
	operatorFile   = "shared.yaml"
	teamsDirectory = "teams"
	teamExtension  = ".yaml"
)

// The keys of the lists to which teams add items.
const (
	rulesKey        = "shared.rules"
	applicationsKey = "shared.applications"
)

// A team owns the sites of one balancer.
type team struct {
	balancer, file      string
	rules, applications []int // the indexes of its items in the merged lists
}

// LoadDirectory is like LoadShared, but merges the operator's shared.yaml in dir with a file
// teams/BALANCER.yaml for each balancer that has a site. A team's file has only rules and applications, which
// must stay within its sites. They follow the operator's, in the order of the file names. Any other YAML
// file in or below dir is an error, unless it is hidden.
func LoadDirectory(dir string) (*Config, error) {
	l := newLoader(dir)
	l.onlyShared = true
	root := reflect.ValueOf(l.cfg).Elem()
	setDefaults(root)

	l.file = filepath.Join(dir, operatorFile)
	if err := checkLinkTarget(dir, l.file); err != nil {
		return nil, err
	}
	if err := l.decodeFile(root, l.file); err != nil {
		return nil, fmt.Errorf("%w; a directory needs this file, with the sites and the other shared settings", err)
	}
	teamsDir := filepath.Join(dir, teamsDirectory)
	entries, err := os.ReadDir(teamsDir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("configuration %s: %w", teamsDir, unwrapPathError(err))
	}
	readFiles := []string{filepath.Join(dir, operatorFile)}
	for _, entry := range entries {
		if isHidden(entry.Name()) || !hasYAMLExtension(entry.Name()) {
			continue
		}
		file := filepath.Join(teamsDir, entry.Name())
		if err := checkLinkTarget(dir, file); err != nil {
			return nil, err
		}
		if err := l.decodeTeamFile(file); err != nil {
			return nil, err
		}
		if l.size.hasTooMuchText() {
			return nil, l.errs
		}
		readFiles = append(readFiles, file)
	}
	l.requireTeamFiles(teamsDir)
	l.refuseIgnoredFiles(dir, readFiles)
	return l.finish(root)
}

// decodeTeamFile adds the items of a team's file. It returns an error only if the file cannot be read.
func (l *loader) decodeTeamFile(file string) error {
	name, extension := filepath.Base(file), filepath.Ext(file)
	l.file = file
	l.fileNumber++
	t := team{balancer: strings.TrimSuffix(name, extension), file: file}
	if extension != teamExtension {
		l.failWhole(l.linePosition(1, 0), "a team's file must be named "+t.balancer+teamExtension)
		return nil
	}
	text, err := textfile.Read(file, MaxFile)
	if err != nil {
		return fmt.Errorf("configuration %s: %w", file, unwrapPathError(err))
	}

	// Both lists count as given even if they are empty, so that deleting the last item takes effect.
	for _, key := range []string{rulesKey, applicationsKey} {
		if l.cfg.positions.get(key) == nil {
			l.cfg.positions.set(key, l.linePosition(1, 0))
		}
	}
	l.parseText(text, func(top *yaml.Node) { l.decodeTeam(&t, top) })
	l.checkTeamKeys(&t)
	l.teams = append(l.teams, t)
	return nil
}

// decodeTeam decodes the top node of a team's file. The lists can also be below `shared`, as in other files.
func (l *loader) decodeTeam(t *team, top *yaml.Node) {
	top = resolveAlias(top)
	if top.Kind == yaml.MappingNode && len(top.Content) == 2 && nodeText(top.Content[0]) == "shared" {
		top = resolveAlias(top.Content[1])
	}
	if isNull(top) {
		return
	}
	if top.Kind != yaml.MappingNode {
		l.failWhole(l.lineOf(top), "a team's file must be a YAML mapping with the keys applications and rules")
		return
	}
	firstLines := map[string]int{}
	for entry := range slices.Chunk(top.Content, 2) {
		name, value := nodeText(entry[0]), entry[1]
		at := l.lineOf(entry[0])
		if line, isDuplicate := firstLines[name]; isDuplicate {
			l.report(at, name, nodeText(value), fmt.Sprintf("duplicate key, first defined on line %d", line), "")
			continue
		}
		firstLines[name] = entry[0].Line
		switch name {
		case "rules":
			t.rules = l.appendTeamItems(&l.cfg.Shared.Rules, rulesKey, value)
		case "applications":
			t.applications = l.appendTeamItems(&l.cfg.Shared.Applications, applicationsKey, value)
		default:
			l.report(at, name, nodeText(value), "a team's file has only applications and rules", "other settings belong in "+operatorFile)
		}
	}
}

// appendTeamItems appends the items of n to the list that the first argument points to, and returns their indexes.
func (l *loader) appendTeamItems(list any, key string, n *yaml.Node) (indexes []int) {
	at := l.lineOf(n)
	n = resolveAlias(n)
	if isNull(n) { // all items may be commented out
		return nil
	}
	if n.Kind != yaml.SequenceNode {
		l.report(at, key, at.text, errList.Error(), "")
		return nil
	}
	items := reflect.ValueOf(list).Elem()
	first := items.Len()
	l.appendItems(items, key, "", n)
	for i := first; i < items.Len(); i++ {
		indexes = append(indexes, i)
	}
	return indexes
}

// requireTeamFiles checks that exactly the balancers of the sites have a file. The lists are replaced as a whole,
// so a missing file would delete its team's access rules.
func (l *loader) requireTeamFiles(teamsDir string) {
	hasFile, hasSite := map[string]bool{}, map[string]bool{}
	for _, t := range l.teams {
		hasFile[t.balancer] = true
	}
	for i, site := range l.cfg.Shared.Sites {
		if site.Balancer != "" && !hasFile[site.Balancer] && !hasSite[site.Balancer] {
			key := indexPath("shared.sites", i) + ".balancer"
			file := filepath.Join(teamsDir, site.Balancer+teamExtension)
			l.report(l.cfg.positions.find(key), key, site.Balancer, "the file "+file+" is missing, so its team's rules would be deleted",
				"restore the file, or create an empty one if the team has no settings")
		}
		hasSite[site.Balancer] = true
	}
	if len(l.cfg.Shared.Sites) == 0 && len(l.errs.List) > 0 {
		l.teams = nil // the sites may be unreadable, and then the teams are not at fault
	}
	l.teams = slices.DeleteFunc(l.teams, func(t team) bool {
		if !hasSite[t.balancer] {
			l.failWhole(position{place: t.file + ":1"}, "no site in "+operatorFile+" has the balancer "+oneLine(t.balancer)+
				": declare one in shared.sites, or rename or delete this file")
		}
		return !hasSite[t.balancer]
	})
}
