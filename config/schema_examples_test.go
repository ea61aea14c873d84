package config

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func TestSchemaAcceptsAllExamples(t *testing.T) {
	schema := compileSchema(t)
	for _, group := range []struct {
		name     string
		examples map[string]any
		atLeast  int
	}{
		{"the manual", manualExamples(t), 30},
		{"deploy", deployExamples(t), 7},
		{"this package", packageExamples(t), 3},
	} {
		t.Logf("%d examples in %s", len(group.examples), group.name)
		if len(group.examples) < group.atLeast {
			t.Errorf("found only %d examples in %s", len(group.examples), group.name)
		}
		for name, example := range group.examples {
			if err := schema.Validate(example); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

var yamlBlockInMarkdown = regexp.MustCompile("(?ms)^ *```yaml\n(.*?)^ *```")

// manualExamples returns the YAML blocks of the manual. Each is a configuration, or values for the
// Helm chart with a configuration in them. Prometheus's configurations are left out.
func manualExamples(t *testing.T) map[string]any {
	pages := []string{"../README.md"}
	err := filepath.WalkDir("../docs", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") {
			pages = append(pages, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	examples := map[string]any{}
	for _, page := range pages {
		for i, block := range yamlBlockInMarkdown.FindAllSubmatch(readTestFile(t, page), -1) {
			if strings.Contains(string(block[1]), "scrape_configs:") { // Prometheus
				continue
			}
			example := parseInstance(t, string(block[1]))
			if inChart := configInChartValues(example); inChart != nil {
				example = inChart
			}
			examples[page+", block "+strconv.Itoa(i+1)] = example
		}
	}
	return examples
}

// configInChartValues returns the configuration in values for the Helm chart, or nil.
func configInChartValues(values any) any {
	keys, _ := values.(map[string]any)
	return keys["config"]
}

var (
	commentedSetting = regexp.MustCompile(`(?m)^( *)#( *[a-z_]+:)`)
	chartDefaults    = regexp.MustCompile(`(?s)define "quorate.config" -}}\n(.*?)\n\n`)
	templateLine     = regexp.MustCompile(`(?m)^{{.*$`)
	templateAction   = regexp.MustCompile(`{{.*?}}`)
)

// deployExamples returns the configurations of the packages, the Compose file and the Helm chart.
func deployExamples(t *testing.T) map[string]any {
	packaged := string(readTestFile(t, "../deploy/quorate.yaml"))
	defaults := chartDefaults.FindStringSubmatch(string(readTestFile(t, "../deploy/helm/templates/_helpers.tpl")))
	if defaults == nil {
		t.Fatal("the chart has no template quorate.config")
	}
	rendered := templateAction.ReplaceAllString(templateLine.ReplaceAllString(defaults[1], ""), "name")
	examples := map[string]any{
		"quorate.yaml":              parseInstance(t, packaged),
		"quorate.yaml, uncommented": parseInstance(t, commentedSetting.ReplaceAllString(packaged, "$1$2")),
		"containers.yaml":           parseInstance(t, string(readTestFile(t, "../deploy/containers.yaml"))),
		"the chart's defaults":      parseInstance(t, rendered),
	}
	files, err := filepath.Glob("../deploy/helmtest/testdata/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		example := configInChartValues(parseInstance(t, string(readTestFile(t, file))))
		if example != nil {
			examples[file] = example
		}
	}
	return examples
}

func packageExamples(t *testing.T) map[string]any {
	return map[string]any{
		"the starter file":       parseInstance(t, Starter()),
		"testdata/quorate.yaml":  parseInstance(t, string(readTestFile(t, "testdata/quorate.yaml"))),
		"testdata/released.yaml": parseInstance(t, string(readTestFile(t, "testdata/released.yaml"))),
	}
}
