package config

import "reflect"

// Changed lists the keys whose values differ between a and b, in declaration order. Lists of
// sections with equal lengths are compared item by item, which gives keys such as
// traffic.listeners[1].tls.cert_file.
func Changed(a, b *Config) []string {
	var keys []string
	visitChanged(reflect.ValueOf(a).Elem(), reflect.ValueOf(b).Elem(), "", func(key string) { keys = append(keys, key) })
	return keys
}

// visitChanged calls visit for each key below path that differs.
func visitChanged(a, b reflect.Value, path string, visit func(key string)) {
	for _, f := range fieldsOf(a.Type()) {
		x, y := a.FieldByIndex(f.index), b.FieldByIndex(f.index)
		at := joinPath(path, f.name)
		switch {
		case isSection(f.typ):
			visitChanged(x, y, at, visit)
		case isOptional(f.typ) && !x.IsNil() && !y.IsNil():
			visitChanged(x.Elem(), y.Elem(), at, visit)
		case isObjects(f.typ) && x.Len() == y.Len():
			for i := range x.Len() {
				visitChanged(x.Index(i), y.Index(i), indexPath(at, i), visit)
			}
		case isList(f.typ) && x.Len() == 0 && y.Len() == 0: // a nil list and an empty list count as equal
		case !reflect.DeepEqual(x.Interface(), y.Interface()):
			visit(at)
		}
	}
}
