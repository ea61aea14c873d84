package config

import (
	"reflect"
	"slices"
	"strings"
)

// Values returns the values of the given keys, and of all keys in the given sections, in YAML syntax.
func (c *Config) Values(paths ...string) map[string]string {
	values, root := map[string]string{}, reflect.ValueOf(c).Elem()
	visitKeyPairs(root, root, "", func(key string, v, _ reflect.Value) {
		if slices.ContainsFunc(paths, func(path string) bool { return key == path || strings.HasPrefix(key, path+".") }) {
			values[key] = formatFlow(v)
		}
	})
	return values
}
