package sharedsettings

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/endpoint"
)

// CheckChange returns an error if no cluster should apply the shared section of c. Both `config
// apply` and the API call it. Unlike CheckShared, it assumes nothing about omitted settings, unless
// prune resets them.
func CheckChange(c *config.Config, prune bool) error { return newBody(c, nil).check(prune) }

func (c *body) check(prune bool) error {
	if err := c.CheckChange(prune); err != nil {
		return err
	}
	if err := c.checkRules(); err != nil {
		return err
	}
	known := c.Shared
	if !prune {
		known = c.Over(config.Shared{})
	}
	return cmp.Or(checkSiteBalancers(c.Config, known), checkWorkerLimits(c.Config, known.Limits))
}

// Check returns an InvalidRequestError for a request body that must not be applied.
func (b *Bodies) Check(text []byte, prune bool) error {
	conf, err := b.load(text)
	if err != nil {
		return err
	}
	if err := conf.check(prune); err != nil {
		return invalidBodyError(err)
	}
	return nil
}

// Warnings returns the warnings about a request body itself.
func (b *Bodies) Warnings(text []byte) []string {
	conf, err := b.load(text)
	if err != nil {
		return nil // Check reports it
	}
	return conf.Warnings
}

// loadBody reads the configuration in the body of a request.
func loadBody(text []byte) (*config.Config, error) {
	conf, err := config.LoadSent("body", text)
	if err != nil {
		return nil, invalidBodyError(err)
	}
	// Only the shared section is applied, so errors elsewhere are normally warnings. The body is
	// refused if the shared section is missing, which suggests a misplaced or misspelled key, and
	// in a JSON body, where silently ignoring a field such as dry_run would be dangerous.
	if wrong := conf.WrongBeside(); len(wrong) > 0 {
		err := InvalidKeyError(config.Errors{List: wrong})
		if !conf.Given("shared") {
			return nil, api.InvalidRequestError{Field: wrong[0].Key, Err: fmt.Errorf("the shared section is missing, and %w", err)}
		}
		if json.Valid(text) {
			return nil, err
		}
		for _, e := range wrong {
			conf.Warnings = append(conf.Warnings, e.String())
		}
	}
	return conf, nil
}

// invalidBodyError is like InvalidKeyError, but lists all errors.
func invalidBodyError(err error) error {
	invalid := InvalidKeyError(err)
	all, _ := errors.AsType[config.Errors](err)
	if len(all.List) > 1 {
		invalid = api.InvalidRequestError{Field: all.List[0].Key, Err: err}
	}
	if slices.ContainsFunc(all.List, config.Error.IsMaskedSecret) {
		return endpoint.WithCode(invalid, endpoint.MaskedSecret)
	}
	return invalid
}

// InvalidKeyError converts a configuration error to an InvalidRequestError for its first invalid
// key.
func InvalidKeyError(err error) error {
	bad := api.InvalidRequestError{Err: err}
	if all, ok := errors.AsType[config.Errors](err); ok {
		first := all.List[0]
		bad.Field = first.Key
		bad.Line = first.Line()
		bad.Err = errors.New(first.Message())
	}
	return bad
}
