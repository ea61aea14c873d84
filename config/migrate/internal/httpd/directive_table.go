package httpd

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// directiveHandlers returns the handler of each known httpd directive, keyed by lower-case name.
func directiveHandlers() map[string]handler {
	t := map[string]handler{
		// mod_manager
		"enablemcmpreceive":   handleEnableMCMPReceive,
		"enablemcpmreceive":   handleEnableMCMPReceive,
		"maxnode":             upperLimitHandler("shared.limits.workers", 1000),
		"maxhost":             upperLimitHandler("shared.limits.aliases_per_worker", 10_000),
		"maxcontext":          upperLimitHandler("shared.limits.contexts_per_worker", 10_000),
		"maxmcmpmesssize":     upperLimitHandler("mcmp.max_message_bytes", 1<<20),
		"managerbalancername": handleManagerBalancerName,
		"checknonce":          flagHandler(result.Copied, "admin.manager.check_nonce", "true", "false"),
		"allowcmd":            flagHandler(result.Copied, "admin.manager.allow_cmd", "true", "false"),
		"enablewstunnel":      handleEnableWsTunnel,
		"wsupgradeheader":     handleWSUpgradeHeader,
		"ajpsecret": func(w *walker, d *source.Directive, _ scope) outcome {
			w.setAJPSecret(d, &w.server.main.top.settings, d.Arg(0))
			return reportedElsewhere
		},
		"responsefieldsize": valueHandler(result.Converted, "upstream.http.max_response_header_bytes", func(d *source.Directive) (string, string, bool) {
			n, note, ok := parseNumber(d, 0, maxNumber)
			return result.Size(max(8*int64(cmp.Or(n, 8192)), 64<<10)), cmp.Or(note, "httpd limits each header line, whereas quorate limits the total size of the headers"), ok
		}),
		"sethandler": handleSetHandler,

		// mod_proxy_cluster
		"createbalancers":   handleCreateBalancers,
		"usealias":          flagHandler(result.Copied, "shared.use_alias", "true", "false"),
		"lbstatusrecaltime": handleLBStatusRecalTime,
		"waitbeforeremove":  durationHandler(result.Copied, "shared.remove_delay", 10*time.Second),
		"enableoptions": func(w *walker, d *source.Directive, s scope) outcome {
			if !isOff(d.Arg(0)) {
				return converted("upstream.health.probe", "the default, auto, also uses OPTIONS requests")
			}
			w.server.clusterSettings.set(d, "upstream.health.probe", "tcp")
			return manual("upstream.health.probe", "set to tcp, whereas httpd performed no health check with this value")
		},
		"deterministicfailover":         flagHandler(result.Converted, "shared.failover", "deterministic", "load_balanced"),
		"modproxyclusterhctemplate":     handleHealthCheckTemplate,
		"responsestatuscodeonnocontext": valueHandler(result.Copied, "shared.no_context_status", parseErrorStatus),
		"serveradvertise":               handleServerAdvertise,
		"advertisegroup":                handleAdvertiseGroup,
		"advertisefrequency":            handleAdvertiseFrequency,
		"advertisesecuritykey":          handleAdvertiseSecurityKey,
		"advertisebindaddress":          handleAdvertiseBindAddress,

		// core, MPMs and other modules that configure virtual hosts
		"listen": func(w *walker, d *source.Directive, _ scope) outcome {
			w.server.listens = append(w.server.listens, d)
			return reportedElsewhere
		},
		"servername":       handleServerName,
		"serveralias":      handleServerName,
		"keepalive":        byHostRole(handleKeepAlive, notNeeded("MCMP connections are always kept alive")),
		"keepalivetimeout": byHostRole(durationHandler(result.Converted, "traffic.timeouts.idle", 0), handleMCMPKeepAliveTimeout),
		"maxkeepaliverequests": byHostRole(countHandler(result.Converted, "traffic.limits.requests_per_connection", 0),
			notNeeded("MCMP connections have no request limit")),
		"timeout": byHostRole(func(w *walker, d *source.Directive, s scope) outcome {
			t, ok := parseDuration(d.Arg(0))
			if !ok {
				return invalid("a duration")
			}
			for _, key := range []string{keyTimeout, "traffic.timeouts.body", "traffic.timeouts.write"} {
				w.setScoped(d, s, key, result.Seconds(t))
			}
			return converted("traffic.timeouts.body, .write", "")
		}, notNeeded("MCMP uses mcmp.idle_timeout and mcmp.reply_budget")),
		"requestreadtimeout": byHostRole(handleRequestReadTimeout, notNeeded("MCMP listeners use the settings in the mcmp section")),
		"limitrequestline":   byHostRole(sizeHandler("traffic.limits.request_line_bytes", 1, 0), notNeeded("MCMP uses mcmp.max_message_bytes")),
		"limitrequestfieldsize": byHostRole(sizeHandler("traffic.limits.header_bytes", 4, 32<<10),
			notNeeded("MCMP uses mcmp.max_message_bytes")),
		"limitrequestfields": byHostRole(countHandler(result.Converted, "traffic.limits.headers", 0), notNeeded("")),
		"limitrequestbody":   byHostRole(handleLimitRequestBody, notNeeded("")),
		"protocols": func(w *walker, d *source.Directive, s scope) outcome {
			s.host.proto = strings.Join(d.Args, " ")
			return converted("traffic.listeners[].protocols", "")
		},
		"h2maxsessionstreams": countHandler(result.Copied, "traffic.http2.max_concurrent_streams", 1),
		"gracefulshutdowntimeout": func(w *walker, d *source.Directive, s scope) outcome {
			if d.Arg(0) == "0" {
				return converted("replica.drain_timeout", "0 means no limit in httpd; quorate's default was kept")
			}
			return durationHandler(result.Converted, "replica.drain_timeout", time.Second)(w, d, s)
		},
		"namevirtualhost":     notNeeded("httpd 2.4 also ignores this directive"),
		"usecanonicalname":    handleUseCanonicalName,
		"allowencodedslashes": handleAllowEncodedSlashes,
		"allowmethods":        handleAllowMethods,
		"mergeslashes":        flagHandler(result.Converted, "traffic.path.merge_slashes", "true", "false"),
		"httpprotocoloptions": notNeededWith("Strict LenientMethods Allow0.9 Require1.0", "quorate always parses strictly and accepts any method: see traffic.disallowed_methods"),
		"traceenable": func(w *walker, d *source.Directive, s scope) outcome {
			if isOff(d.Arg(0)) {
				w.setScoped(d, s, "traffic.disallowed_methods", "TRACE")
				return needless("TRACE is rejected by default")
			}
			w.setScoped(d, s, "traffic.disallowed_methods", "none")
			return converted("traffic.disallowed_methods", "")
		},
		"errordocument":             byHostRole(handleErrorDocument, notNeeded("")),
		"remoteipheader":            handleRemoteIPHeader,
		"remoteipinternalproxy":     handleRemoteIPProxy,
		"remoteiptrustedproxy":      handleRemoteIPProxy,
		"remoteipinternalproxylist": handleRemoteIPProxyList,
		"remoteiptrustedproxylist":  handleRemoteIPProxyList,
		"remoteipproxyprotocol":     handleRemoteIPProxyProtocol,
		"loglevel":                  handleLogLevel,
		"errorlog":                  handleErrorLog,
		"customlog":                 handleCustomLog,
		"transferlog":               handleCustomLog,
		"logformat":                 handleLogFormat,
		"redirect":                  handleRedirect,
		"redirectpermanent":         handleRedirect,
		"redirecttemp":              handleRedirect,
		"redirectmatch":             handleRedirect,
		"rewritecond":               handleRewriteCond,
		"rewriterule":               handleRewriteRule,
		"rewriteengine":             notNeeded("see RewriteRule"),
		"rewritebase":               notNeeded("see RewriteRule"),
		"rewriteoptions":            handleRewriteOptions,
		"documentroot":              handleDocumentRoot,
		"directoryindex":            handleDirectoryIndex,
		"fallbackresource":          handleFallbackResource,
		"alias":                     handleAlias,
		"aliasmatch":                handleAlias,
		"scriptalias":               handleAlias,
		"scriptaliasmatch":          handleAlias,
		"header":                    byHostRole(handleHeader, notNeeded("")),
		"requestheader":             byHostRole(handleHeader, notNeeded("")),
		"setoutputfilter":           handleOutputFilter,
		"addoutputfilter":           handleOutputFilter,
		"addoutputfilterbytype":     handleOutputFilter,
		"filterdeclare":             handleOutputFilter,
		"filterprovider":            handleOutputFilter,
		"filterchain":               handleOutputFilter,

		"adddefaultcharset": handleAddDefaultCharset,
		"addhandler":        handleAddHandler,
		"addtype":           handleAddHandler,
		"forcetype":         notNeededWith("None", "responses keep the worker's Content-Type: override it with response_headers in a rule"),

		// mod_env, mod_setenvif
		"setenv": handleSetEnv, "passenv": handleSetEnv, "setenvif": handleSetEnv, "setenvifnocase": handleSetEnv,
		"setenvifexpr": handleSetEnv, "browsermatch": handleSetEnv, "browsermatchnocase": handleSetEnv,
		"jkenvvar": handleJkEnvVar,

		// mod_cache
		"cacheenable":                      handleCacheEnable,
		"cachedisable":                     handleCacheDisable,
		"cachedefaultexpire":               handleCacheDefaultExpire,
		"cacheignorenolastmod":             handleCacheIgnoreNoLastMod,
		"cachestaleonerror":                handleCacheStaleOnError,
		"cachequickhandler":                handleCacheQuickHandler,
		"cacheignoreheaders":               handleCacheIgnoreHeaders,
		"cacheignorecachecontrol":          notNeeded("quorate always ignores a client's no-cache, and obeys its no-store"),
		"cachestoreprivate":                notNeededWith("Off", "quorate never stores a response with private: let the application send public"),
		"cachestorenostore":                notNeededWith("Off", "quorate never stores a response with no-store: let the application send public and max-age"),
		"cachestoreexpired":                notNeededWith("Off", "quorate stores a response only if it has a lifetime: let the application send max-age or stale-while-revalidate"),
		"cacheignorequerystring":           notNeededWith("Off", "quorate stores a response for each query"),
		"cacheignoreurlsessionidentifiers": notNeededWith("None", "quorate stores a response for each query, and a path with a semicolon bypasses the cache"),
		"cachekeybaseurl":                  unsupported("quorate stores a response for each scheme, host and port"),
		"cacheminexpire":                   notNeededWith("0", "quorate never extends the lifetime that a response states"),
		"cachemaxexpire":                   unsupported("quorate keeps a response for the lifetime that it states, or until a deployment or a purge"),
		"cachelastmodifiedfactor":          unsupported("quorate derives no lifetime from Last-Modified: let the application send max-age, or set ttl"),
		"cacheheader":                      notNeededWith("Off", "quorate sends no X-Cache: a cached response has Age, and the access log has the result"),
		"cachedetailheader":                notNeededWith("Off", "quorate sends no X-Cache-Detail: quorate why explains what the cache has done"),

		// mod_md
		"mdomain":                  handleMDomain,
		"mdmember":                 handleMDomain,
		"mdmembers":                notNeededWith("auto", "all names of a virtual host with a managed name get a certificate: edit shared.acme.hosts"),
		"mdcertificateagreement":   handleMDCertificateAgreement,
		"mdcontactemail":           acmeHandler("email", nil),
		"mdprofile":                acmeHandler("profile", nil),
		"mdcertificateauthority":   acmeHandler("directory", map[string]string{"letsencrypt": "auto", "letsencrypt-test": "https://acme-staging-v02.api.letsencrypt.org/directory"}),
		"mdcachallenges":           handleMDCAChallenges,
		"mdexternalaccountbinding": handleMDExternalAccountBinding,
		"mdrequirehttps":           handleMDRequireHTTPS,
		"mdrenewmode":              notNeededWith("auto always", "quorate always renews the certificates"),

		// access control
		"authtype": handleAuthSetting, "authname": handleAuthSetting, "authuserfile": handleAuthSetting, "authbasicprovider": handleAuthSetting,
		"require": handleRequire, "allow": handleAllowDeny, "deny": handleAllowDeny, "order": handleCompatMode, "satisfy": handleCompatMode, "authmerging": handleAuthMerging,

		// mod_proxy
		"proxypass":                    handleProxyPass,
		"proxypassmatch":               handleProxyPass,
		"balancermember":               handleBalancerMember,
		"proxyset":                     handleProxySet,
		"proxypassreverse":             handleProxyPassReverse,
		"proxypassreversecookiepath":   handleProxyPassReverse,
		"proxypassreversecookiedomain": handleProxyPassReverse,
		"proxypreservehost":            handleProxyPreserveHost,
		"proxytimeout":                 handleProxyTimeout,
		"proxyiobuffersize": valueHandler(result.Converted, "upstream.ajp.max_packet_bytes", func(d *source.Directive) (string, string, bool) {
			n, note, ok := parseNumber(d, 0, maxNumber)
			n = (max(8<<10, min(n, 64<<10)) + 1023) / 1024 * 1024
			if ok && n > 8<<10 {
				note = "configure the workers' AJP connectors with packetSize=\"" + strconv.Itoa(n) + "\""
			}
			return result.Size(int64(n)), note, ok
		}),
		"proxyrequests": notNeededWith("Off", "quorate is not a forward proxy, and ProxyPass does not need this directive: "+
			"delete it, unless clients use httpd to reach other servers"),
		"proxysourceaddress": unsupported("the operating system chooses the source address"),
		"proxyaddheaders":    flagHandler(result.Converted, "upstream.forwarded.x_forwarded", "true", "false"),
		"proxyvia":           handleProxyVia,
		"proxyerroroverride": handleProxyErrorOverride,
		"proxybadheader":     notNeededWith("IsError", "a malformed response header always results in 502"),
		"proxypassinherit": func(w *walker, d *source.Directive, s scope) outcome {
			s.host.ownProxiesOnly = isOff(d.Arg(0))
			return converted("shared.rules", "")
		},

		// mod_ssl
		"sslengine":          handleSSLEngine,
		"sslcertificatefile": handleSSLFile, "sslcertificatekeyfile": handleSSLFile, "sslcertificatechainfile": handleSSLFile, "sslcacertificatefile": handleSSLFile,
		"sslpassphrasedialog":  handleSSLPassPhraseDialog,
		"sslprotocol":          handleSSLProtocol,
		"sslciphersuite":       handleSSLCipherSuite,
		"sslopensslconfcmd":    handleSSLOpenSSLConfCmd,
		"sslverifyclient":      handleSSLVerifyClient,
		"sslrequiressl":        handleSSLRequireSSL,
		"sslrequire":           handleSSLRequire,
		"sslverifydepth":       handleSSLVerifyDepth,
		"sslcacertificatepath": tlsFileHandler("client_ca_dir"),
		"sslcarevocationfile":  tlsFileHandler("client_crl_file"),
		"sslcarevocationpath":  tlsFileHandler("client_crl_dir"),
		"sslcarevocationcheck": handleSSLCARevocationCheck,
		"ssloptions": notNeededWith("StdEnvVars +StdEnvVars -StdEnvVars ExportCertData +ExportCertData -ExportCertData StrictRequire +StrictRequire "+
			"OptRenegotiate +OptRenegotiate -OptRenegotiate -FakeBasicAuth", "workers receive no credentials derived from the client certificate"),
		"sslstrictsnivhostcheck": func(_ *walker, d *source.Directive, _ scope) outcome {
			if strings.EqualFold(d.Arg(0), "Off") {
				return needless("")
			}
			return opened("", "clients without SNI receive the first certificate and are routed by their Host header")
		},
		"sslsessiontickets": handleSSLSessionTickets,
		"sslfips":           notNeededWith("Off", "start quorate with GODEBUG=fips140=on"),
		"sslproxyverify": func(w *walker, d *source.Directive, s scope) outcome {
			verify := "none"
			if source.OneOf(d.Arg(0), "require optional") {
				verify = "full"
			}
			w.setScoped(d, s, keyVerify, verify)
			return converted(keyVerify, "")
		},
		"sslproxycheckpeername":     handleSSLProxyCheckPeerName,
		"sslproxycheckpeercn":       handleSSLProxyCheckPeerName,
		"sslproxyverifydepth":       unsupported("certificate chains of any length are accepted"),
		"sslproxycacertificatefile": fileHandler("upstream.tls.ca_file"),
		"sslproxycacertificatepath": unsupported("concatenate the CA certificates into one file and set upstream.tls.ca_file"),
		"sslproxycarevocationfile":  unsupported("worker certificates are not checked for revocation"),
		"sslproxycarevocationpath":  unsupported("worker certificates are not checked for revocation"),
		"sslproxymachinecertificatefile": func(w *walker, d *source.Directive, s scope) outcome {
			w.setGlobal(d, s, "upstream.tls.cert_file", w.conv.files.FullName(d.Arg(0)))
			w.setGlobal(d, s, "upstream.tls.key_file", w.conv.files.FullName(d.Arg(0)))
			return converted("upstream.tls.cert_file, .key_file", "one file can contain both the certificate and the key")
		},
		"sslproxymachinecertificatechainfile": fileHandler("upstream.tls.chain_file"),
		"sslproxyprotocol":                    handleSSLProtocol,
	}
	for name, v := range verified() {
		if v.needless {
			t[name] = notNeeded(v.reason)
		}
	}
	return t
}
