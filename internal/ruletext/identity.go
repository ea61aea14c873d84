package ruletext

import (
	"fmt"
	"slices"
	"strings"
)

// nonIdentityHeaders are needed on every request, whereas identity headers are removed from every request.
var nonIdentityHeaders = []string{"host", "cookie", "set-cookie", "content-type", "forwarded", "x-request-id",
	"x-forwarded-for", "x-forwarded-host", "x-forwarded-port", "x-forwarded-proto", "x-forwarded-server"}

// CheckIdentityHeader returns an error if authentication must not set the named request header.
func CheckIdentityHeader(name string) error {
	name = strings.ReplaceAll(name, "_", "-")
	if strings.Contains(name, "*") {
		return fmt.Errorf("%s: patterns are not supported; list each header", name)
	}
	if slices.Contains(nonIdentityHeaders, strings.ToLower(name)) {
		return fmt.Errorf("%s cannot be an identity header", name)
	}
	return CheckRequestHeader(Set, name)
}

// CheckSubjectHeader returns an error if the named request header must not carry $client_subject. Such a
// header is an identity header, so that no client can send it.
func CheckSubjectHeader(name string) error {
	if CheckIdentityHeader(name) != nil || strings.EqualFold(name, "Authorization") {
		return fmt.Errorf("%s cannot carry $client_subject, because quorate would have to remove it from all requests; "+
			"use a header of its own, such as X-Client-Subject", name)
	}
	return nil
}

// Literals returns a Text without variables for each value.
func Literals(values []string) []Text {
	list := make([]Text, len(values))
	for i, value := range values {
		list[i] = Text{{text: value}}
	}
	return list
}
