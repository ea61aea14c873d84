package configcmd

import (
	"errors"
	"fmt"
	"os"
	"regexp"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfile"
)

// A settingsSource is the shared settings of a file or a directory.
type settingsSource struct {
	*config.Config
	isDirectory bool
}

func isDirectory(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

// loadSharedSettings reads the shared settings of a file or a directory.
func loadSharedSettings(name string) (*settingsSource, error) {
	if isDirectory(name) {
		conf, err := config.LoadDirectory(name)
		if err != nil {
			return nil, localconfig.Error{Err: exit.Unprefixed(err)}
		}
		return &settingsSource{Config: conf, isDirectory: true}, nil
	}
	text, err := textfile.Read(name, config.MaxFile)
	if err != nil {
		return nil, localconfig.Error{Err: fmt.Errorf("config apply: %w", err)}
	}
	conf, err := config.LoadShared(name, text)
	if err != nil {
		return nil, localconfig.Error{Err: exit.Unprefixed(err)}
	}
	return &settingsSource{Config: conf}, nil
}

// loadFileOrDirectory is like Globals.LoadConfig, but also accepts a directory of shared settings.
func loadFileOrDirectory(g *cmdutil.Globals) (*config.Config, error) {
	if !isDirectory(g.ConfigFile) {
		return g.LoadConfig()
	}
	if len(g.Set) > 0 {
		return nil, exit.Usagef("--set cannot be combined with a directory: write the setting into its shared.yaml")
	}
	source, err := loadSharedSettings(g.ConfigFile)
	if err != nil {
		return nil, err
	}
	g.PrintConfigWarnings(source.Config)
	return source.Config, nil
}

// placeOfRefusal returns "FILE:LINE: " if the replica has refused a setting of s, and otherwise "". The replica
// cannot know the line, because it receives only the shared section.
func (s *settingsSource) placeOfRefusal(err error) string {
	refusal, ok := errors.AsType[*endpoint.Error](err)
	switch {
	case !ok:
		return ""
	case refusal.Field != "" && s.Given(refusal.Field):
		return s.placeOf(refusal.Field)
	}
	return s.placeOfItemIn(refusal.Detail)
}

// addPlaces adds the file and the line to each of a replica's warnings that names an item of a directory.
func (s *settingsSource) addPlaces(warnings []string) {
	for i, warning := range warnings {
		warnings[i] = s.placeOfItemIn(warning) + warning
	}
}

var mergedItem = regexp.MustCompile(`shared\.(rules|applications)\[\d+\]`)

// placeOfItemIn returns the place of the first rule or application that a replica's message names, or "". In a
// directory, the index counts through all files, so it would not lead the reader to the item.
func (s *settingsSource) placeOfItemIn(message string) string {
	key := mergedItem.FindString(message)
	if !s.isDirectory || key == "" || !s.Given(key) {
		return ""
	}
	return s.placeOf(key)
}

// placeOf returns "FILE:LINE: " for a key that is set.
func (s *settingsSource) placeOf(key string) string {
	located, _ := errors.AsType[config.Errors](s.Refused(map[string]string{key: ""}))
	return located.List[0].Place + ": "
}
