package endpoint

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// A ParameterError reports an invalid value of a query parameter.
type ParameterError struct {
	Name, Value string
	Rule        error // what the value must be
}

func (e *ParameterError) Error() string {
	return fmt.Sprintf("query parameter %s is %q: %v", e.Name, e.Value, e.Rule)
}

// EncodeQuery returns the query parameters of a request struct. It omits zero values, because a
// replica of an earlier release refuses a parameter that it does not know, even an empty one.
func EncodeQuery(request any) url.Values {
	query, all := url.Values{}, reflect.ValueOf(request)
	for _, f := range FieldsIn(all.Type(), InQuery) {
		if f.of(all).IsZero() {
			continue
		}
		switch value := reflect.Indirect(f.of(all)).Interface().(type) {
		case []string:
			query[f.Name] = value
		default:
			query.Set(f.Name, fmt.Sprint(value))
		}
	}
	return query
}

// DecodeQuery stores query parameters in the struct that request points to. It ignores unknown
// parameters and malformed booleans. An empty value counts as absent, except for a *string. Errors
// are of type *ParameterError.
func DecodeQuery(query url.Values, request any) error {
	all := reflect.ValueOf(request).Elem()
	for _, f := range FieldsIn(all.Type(), InQuery) {
		values := query[f.Name]
		if len(values) == 0 {
			continue
		}
		if err := f.decode(values, f.of(all).Addr().Interface()); err != nil {
			return &ParameterError{Name: f.Name, Value: values[0], Rule: err}
		}
	}
	return nil
}

// decode stores the values of a parameter in the variable that into points to.
func (f Field) decode(values []string, into any) (err error) {
	text := values[0]
	switch into := into.(type) {
	case *[]string:
		*into = values
	case **string:
		*into = &text
	case *string:
		*into, err = text, f.checkEnum(text)
	case *bool:
		*into, _ = strconv.ParseBool(text)
	case **bool:
		if value, err := strconv.ParseBool(text); err == nil {
			*into = &value
		}
	case *int:
		*into, err = f.parseInt(text)
	case *netip.Addr:
		*into, err = parseAddress(text)
	default:
		panic(fmt.Sprintf("endpoint: the query parameter %s has the unsupported type %s", f.Name, f.Struct.Type))
	}
	return err
}

// Enum returns the valid values of the field, or nil if it has no fixed set.
func (f Field) Enum() []string {
	if list, ok := f.Struct.Tag.Lookup("enum"); ok {
		return strings.Split(list, ",")
	}
	return nil
}

func (f Field) checkEnum(text string) error {
	valid := f.Enum()
	if text == "" || valid == nil || slices.Contains(valid, text) {
		return nil
	}
	last := len(valid) - 1
	return fmt.Errorf("must be %s or %s", strings.Join(valid[:last], ", "), valid[last])
}

// Range returns the smallest and the largest valid value of an integer parameter.
func (f Field) Range() (least, most int) {
	least, noMin := strconv.Atoi(f.Struct.Tag.Get("min"))
	most, noMax := strconv.Atoi(f.Struct.Tag.Get("max"))
	if noMin != nil || noMax != nil {
		panic("endpoint: the query parameter " + f.Name + " needs the tags min and max")
	}
	return least, most
}

func (f Field) parseInt(text string) (int, error) {
	if text == "" {
		return 0, nil
	}
	least, most := f.Range()
	n, err := strconv.Atoi(text)
	if err != nil || n < least || n > most {
		return 0, fmt.Errorf("must be a number from %d to %d", least, most)
	}
	return n, nil
}

func parseAddress(text string) (netip.Addr, error) {
	if text == "" {
		return netip.Addr{}, nil
	}
	address, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Addr{}, errors.New("must be an IP address")
	}
	return address.Unmap(), nil
}
