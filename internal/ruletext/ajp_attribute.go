package ruletext

import (
	"errors"
	"regexp"
	"slices"
	"strings"
)

var attributeName = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,128}$`)

// containerPrefixes start the names of request attributes that control the servlet container. For
// example, javax.servlet.include.path_info makes Tomcat serve or execute any file of an application
// (Ghostcat, CVE-2020-1938).
var containerPrefixes = []string{"javax.servlet.", "jakarta.servlet.", "org.apache.catalina.", "org.apache.coyote.",
	"org.apache.jasper.", "org.apache.tomcat.", "io.undertow.", "org.eclipse.jetty."}

// protocolAttributes are the attributes that quorate sends itself, followed by the names under which
// Undertow stores the coded attributes of AJP. A named attribute would override the coded one there.
var protocolAttributes = []string{"AJP_REMOTE_PORT", "AJP_LOCAL_ADDR", "AJP_SSL_PROTOCOL",
	"auth_type", "context", "query_string", "remote_user", "req_attribute", "route", "secret", "servlet_path",
	"ssl_cert", "ssl_cipher", "ssl_key_size", "ssl_session", "stored_method"}

// CheckAJPAttribute returns an error if ajp_attributes must not set the named request attribute.
func CheckAJPAttribute(name string) error {
	if !attributeName.MatchString(name) {
		return errors.New("an attribute name must be 1 to 128 letters, digits, dots, colons, hyphens or underscores, and cannot contain variables")
	}
	for _, prefix := range containerPrefixes {
		if strings.HasPrefix(strings.ToLower(name), prefix) {
			return errors.New("attributes that start with " + prefix + " control the servlet container, so rules cannot set them")
		}
	}
	if slices.Contains(protocolAttributes, name) {
		return errors.New(name + " is part of the AJP protocol, so rules cannot set it")
	}
	return nil
}
