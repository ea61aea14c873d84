package httpd

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// table has a handler for each known directive of httpd, by its name in lower case.
func table() map[string]handler {
	t := map[string]handler{
		// mod_manager
		"enablemcmpreceive": receives,
		"enablemcpmreceive": receives,
		"memmanagerfile":    needless("the state is stored in replica.data_dir"),
		"persistslots":      needless("the state is always persisted"),
		"maxnode":           serverOnly(atLeast("shared.limits.workers", 1000)),
		"maxhost":           serverOnly(atLeast("shared.limits.aliases_per_worker", 10_000)),
		"maxcontext":        serverOnly(atLeast("shared.limits.contexts_per_worker", 10_000)),
		"maxsessionid":      needless("quorate keeps no session table"),
		"maxjgroupsid":      needless("obsolete"),
		"mutex":             needless(""),
		"maxmcmpmesssize":   serverOnly(atLeast("mcmp.max_message_bytes", 1<<20)),
		"managerbalancername": value(result.Copied, "shared.default_balancer", func(d *source.Directive) (string, string, bool) {
			if d.Arg(0) == "" {
				return "", "must be a balancer name", false
			}
			return strings.ToLower(d.Arg(0)), "", true
		}),
		"checknonce":    toggle(result.Copied, "admin.manager.check_nonce", "true", "false"),
		"allowcmd":      toggle(result.Copied, "admin.manager.allow_cmd", "true", "false"),
		"allowdisplay":  needless("the manager page always shows all information"),
		"reducedisplay": needless("the manager page always shows all information"),
		"enablewstunnel": serverOnly(func(w *walk, d *source.Directive, _ scope) {
			w.tunnel(d, []string{"websocket"})
			w.c.Note(d, result.Copied, "upstream.upgrade.protocols", "")
		}),
		"wsupgradeheader": serverOnly(upgradeHeader),
		"ajpsecret": serverOnly(func(w *walk, d *source.Directive, _ scope) {
			w.ajpSecret(d, d.Arg(0))
		}),
		"responsefieldsize": serverOnly(value(result.Converted, "upstream.http.max_response_header_bytes", func(d *source.Directive) (string, string, bool) {
			n, note, ok := number(d, 0, huge)
			if n == 0 {
				n = 8192
			}
			return result.Size(max(8*int64(n), 64<<10)), cmp.Or(note, "httpd limits each header line, whereas quorate limits the total size of the headers"), ok
		})),
		"sethandler": handles,

		// mod_proxy_cluster
		"createbalancers": func(w *walk, d *source.Directive, _ scope) {
			w.s.creates = d // the report has a line for it with the rules
		},
		"usealias": func(w *walk, d *source.Directive, s scope) {
			v, ok := map[bool]string{true: "true"}[on(d.Arg(0))]
			if !ok && !off(d.Arg(0)) {
				w.wrong(d, "On or Off")
				return
			}
			w.s.aliases = d
			w.c.Note(d, result.Copied, "shared.use_alias", w.one(d, s, "shared.use_alias", cmp.Or(v, "false")))
		},
		"lbstatusrecaltime": recalculation,
		"waitbeforeremove":  wait(result.Copied, "shared.remove_delay", 10*time.Second),
		"enableoptions": func(w *walk, d *source.Directive, s scope) {
			if !off(d.Arg(0)) {
				w.c.Note(d, result.Converted, "upstream.health.probe", "the default, auto, also uses OPTIONS requests")
				return
			}
			w.one(d, s, "upstream.health.probe", "tcp")
			w.c.Note(d, result.Manual, "upstream.health.probe", "set to tcp, whereas httpd performed no health check with this value")
		},
		"deterministicfailover": value(result.Converted, "shared.failover", func(d *source.Directive) (string, string, bool) {
			switch {
			case on(d.Arg(0)):
				return "deterministic", "", true
			case off(d.Arg(0)):
				return "load_balanced", "", true
			}
			return "", "must be On or Off", false
		}),
		"cachesharefor":                 needless("the routing table is replaced atomically"),
		"modproxyclusterhctemplate":     healthTemplate,
		"modproxyclusterthreadcount":    needless(""),
		"usenocanon":                    needless("paths are forwarded as received"),
		"responsestatuscodeonnocontext": value(result.Copied, "shared.no_context_status", status),
		"serveradvertise":               advertises,
		"advertisegroup":                advertiseGroup,
		"advertisefrequency":            advertiseFrequency,
		"advertisesecuritykey":          advertiseKey,
		"advertisemanagerurl":           needless("informational"),
		"advertisebindaddress":          advertiseBind,

		// core, MPMs and others, about hosts
		"listen":           func(w *walk, d *source.Directive, _ scope) { w.s.listens = append(w.s.listens, d) },
		"servername":       names,
		"serveralias":      names,
		"keepalive":        users(keepAlive, needless("MCMP connections are always kept alive")),
		"keepalivetimeout": users(wait(result.Converted, "traffic.timeouts.idle", 0), workerKeepAlive),
		"maxkeepaliverequests": users(count(result.Converted, "traffic.limits.requests_per_connection", 0),
			needless("MCMP connections have no request limit")),
		"timeout": users(func(w *walk, d *source.Directive, s scope) {
			w.s.timeout = d
			t, ok := duration(d.Arg(0))
			if !ok {
				w.wrong(d, "a duration")
				return
			}
			note := w.one(d, s, "traffic.timeouts.body", result.Seconds(t))
			w.one(d, s, "traffic.timeouts.write", result.Seconds(t))
			w.c.Note(d, result.Converted, "traffic.timeouts.body, .write", note)
		}, needless("MCMP uses mcmp.idle_timeout and mcmp.reply_budget")),
		"requestreadtimeout": users(readTimeout, needless("MCMP listeners use the settings in the mcmp section")),
		"limitrequestline":   users(bytesOf("traffic.limits.request_line_bytes", 1, 0), needless("MCMP uses mcmp.max_message_bytes")),
		"limitrequestfieldsize": users(bytesOf("traffic.limits.header_bytes", 4, 32<<10),
			needless("MCMP uses mcmp.max_message_bytes")),
		"limitrequestfields": users(count(result.Converted, "traffic.limits.headers", 0), needless("")),
		"limitrequestbody":   users(bodyLimit, needless("")),
		"protocols": func(w *walk, d *source.Directive, s scope) {
			s.host.proto = d.Args
			w.c.Note(d, result.Converted, "traffic.listeners[].protocols", "")
		},
		"h2maxsessionstreams": count(result.Copied, "traffic.http2.max_concurrent_streams", 1),
		"h2windowsize":        needless("the window is fixed at 64 KiB per stream and 256 KiB per connection"),
		"h2maxdataframelen":   needless(""),
		"gracefulshutdowntimeout": func(w *walk, d *source.Directive, s scope) {
			if d.Arg(0) == "0" {
				w.c.Note(d, result.Converted, "replica.drain_timeout", "0 means no limit in httpd; quorate's default was kept")
				return
			}
			wait(result.Converted, "replica.drain_timeout", time.Second)(w, d, s)
		},
		"namevirtualhost":     needless("httpd 2.4 also ignores this directive"),
		"usecanonicalname":    needlessWith("Off", "redirects and AJP workers use the Host header of the request"),
		"allowencodedslashes": encodedSlashes,
		"allowmethods":        allowMethods,
		"mergeslashes":        toggle(result.Converted, "traffic.path.merge_slashes", "true", "false"),
		"httpprotocoloptions": needlessWith("Strict LenientMethods Allow0.9 Require1.0", "quorate always parses strictly and accepts any method: see traffic.disallowed_methods"),
		"traceenable": func(w *walk, d *source.Directive, s scope) {
			if off(d.Arg(0)) {
				w.c.Note(d, result.Needless, "", "TRACE is rejected by default")
				return
			}
			w.c.Doc.List("traffic.disallowed_methods", nil, d.Where())
			w.c.Note(d, result.Converted, "traffic.disallowed_methods", "")
		},
		"errordocument":             users(errorDocument, needless("")),
		"remoteipheader":            remoteHeader,
		"remoteipinternalproxy":     remoteProxies,
		"remoteiptrustedproxy":      remoteProxies,
		"remoteipinternalproxylist": remoteList,
		"remoteiptrustedproxylist":  remoteList,
		"remoteipproxyprotocol":     remoteProtocol,
		"loglevel":                  logLevel,
		"errorlog":                  errorLog,
		"customlog":                 customLog,
		"transferlog":               customLog,
		"logformat":                 logFormat,
		"redirect":                  redirect,
		"redirectpermanent":         redirect,
		"redirecttemp":              redirect,
		"redirectmatch":             redirect,
		"rewritecond":               rewriteCondition,
		"rewriterule":               rewriteRule,
		"rewriteengine":             needless("see RewriteRule"),
		"rewritebase":               needless("see RewriteRule"),
		"rewriteoptions":            rewriteOptions,
		"documentroot":              documentRoot,
		"alias":                     aliases,
		"aliasmatch":                aliases,
		"scriptalias":               aliases,
		"scriptaliasmatch":          aliases,
		"header":                    users(changes, needless("")),
		"requestheader":             users(changes, needless("")),
		"setoutputfilter":           filters,
		"addoutputfilter":           filters,
		"addoutputfilterbytype":     filters,
		"filterdeclare":             filters,
		"filterprovider":            filters,
		"filterchain":               filters,

		"adddefaultcharset": defaultCharset,
		"addhandler":        addHandler,
		"forcetype":         needlessWith("None", "responses keep the worker's Content-Type: override it with response_headers in a rule"),

		// mod_env, mod_setenvif
		"setenv": setsVariables, "passenv": setsVariables, "setenvif": setsVariables, "setenvifnocase": setsVariables,
		"setenvifexpr": setsVariables, "browsermatch": setsVariables, "browsermatchnocase": setsVariables,

		// access
		"authtype": needlessWith("None Basic Digest Form", result.NowOpen+"quorate does not authenticate users, so paths without a Require are unprotected, and clients can send the headers that the module removed or set"),
		"require":  requires, "allow": allowFrom, "deny": allowFrom, "order": order, "satisfy": satisfy, "authmerging": authMerging,

		// mod_proxy
		"proxyrequests":                needless("quorate is not a forward proxy"),
		"proxypass":                    proxyPass,
		"proxypassmatch":               proxyPass,
		"balancermember":               balancerMember,
		"proxyset":                     proxySet,
		"proxypassreverse":             reverse,
		"proxypassreversecookiepath":   reverse,
		"proxypassreversecookiedomain": manual("cookie domains are not rewritten: configure the application to omit the Domain attribute"),
		"proxypreservehost":            preservesHost,
		"proxytimeout":                 proxyTimeout,
		"proxyiobuffersize": value(result.Converted, "upstream.ajp.max_packet_bytes", func(d *source.Directive) (string, string, bool) {
			n, note, ok := number(d, 0, huge)
			n = (max(8<<10, min(n, 64<<10)) + 1023) / 1024 * 1024
			if ok && n > 8<<10 {
				note = "configure the workers' AJP connectors with packetSize=\"" + strconv.Itoa(n) + "\""
			}
			return result.Size(int64(n)), note, ok
		}),
		"proxyreceivebuffersize": needless(""),
		"proxysourceaddress":     manual("the operating system chooses the source address"),
		"proxyaddheaders":        toggle(result.Converted, "upstream.forwarded.x_forwarded", "true", "false"),
		"proxyvia": func(w *walk, d *source.Directive, _ scope) {
			if off(d.Arg(0)) {
				w.c.Note(d, result.Needless, "", "quorate does not add a Via header")
				return
			}
			w.c.Note(d, result.Manual, "", "quorate does not add a Via header")
		},
		"proxymaxforwards":   needless(""),
		"proxyerroroverride": manual("error responses from workers are forwarded unchanged"),
		"proxybadheader":     needlessWith("IsError", "a malformed response header always results in 502"),
		"proxystatus":        needless("use quorate workers instead"),
		"proxy100continue":   needless("Expect: 100-continue is always forwarded"),
		"balancerpersist":    needless("the state is always persisted"),
		"balancerinherit":    needless("all listeners share one routing table"),
		"balancergrowth":     needless("worker slots are not preallocated"),
		"proxypassinherit": func(w *walk, d *source.Directive, s scope) {
			s.host.ownProxiesOnly = off(d.Arg(0))
			w.c.Note(d, result.Converted, "shared.rules", "")
		},

		// mod_ssl
		"sslengine": sslEngine,
		"sslcertificatefile": func(w *walk, d *source.Directive, s scope) {
			s.host.tls.certs = append(s.host.tls.certs, w.c.files.FullName(d.Arg(0)))
			w.c.Note(d, result.Converted, tlsPath(s), "")
		},
		"sslcertificatekeyfile": func(w *walk, d *source.Directive, s scope) {
			s.host.tls.keys = append(s.host.tls.keys, w.c.files.FullName(d.Arg(0)))
			w.c.Note(d, result.Converted, tlsPath(s), "")
		},
		"sslcertificatechainfile": manual("append the chain to the certificate file: cat CHAIN >> CERT"),
		"sslprotocol":             func(w *walk, d *source.Directive, s scope) { w.protocol(d, &s.host.tls.min, tlsPath(s)+".min_version") },
		"sslciphersuite":          needless("quorate uses Go's TLS 1.2 cipher suites and prefers ECDHE with AEAD"),
		"sslhonorcipherorder":     needless("the cipher suite order is fixed"),
		"sslverifyclient":         verifyClient,
		"sslrequiressl":           requiresTLS,
		"sslrequire":              requiresExpression,
		"sslverifydepth":          manual("certificate chains of any length are accepted"),
		"sslcacertificatefile": func(w *walk, d *source.Directive, s scope) {
			s.host.tls.ca = w.c.files.FullName(d.Arg(0))
			w.c.Note(d, result.Converted, tlsPath(s)+".client_ca_file", "")
		},
		"sslcacertificatepath": manual("concatenate the CA certificates into one file and set client_ca_file"),
		"sslcarevocationfile":  manual(revokedClientsAccepted),
		"sslcarevocationpath":  manual(revokedClientsAccepted),
		"sslcarevocationcheck": needlessWith("None", revokedClientsAccepted),
		"ssloptions": needlessWith("StdEnvVars +StdEnvVars -StdEnvVars ExportCertData +ExportCertData -ExportCertData StrictRequire +StrictRequire "+
			"OptRenegotiate +OptRenegotiate -OptRenegotiate -FakeBasicAuth", "workers receive no credentials derived from the client certificate"),
		"sslstrictsnivhostcheck":  needlessWith("Off", result.NowOpen+"clients without SNI receive the first certificate and are routed by their Host header"),
		"sslsessioncache":         needless("TLS sessions are resumed with session tickets"),
		"sslsessioncachetimeout":  needless("TLS sessions are resumed with session tickets"),
		"sslsessiontickets":       needless("TLS sessions are resumed with session tickets"),
		"sslusestapling":          needless("OCSP stapling is not supported"),
		"sslstaplingcache":        needless("OCSP stapling is not supported"),
		"sslfips":                 needlessWith("Off", "start quorate with GODEBUG=fips140=on"),
		"sslproxyengine":          needless("TLS to workers is always available"),
		"sslproxyverify":          func(w *walk, d *source.Directive, _ scope) { w.s.verify = d },
		"sslproxycheckpeername":   checksName,
		"sslproxycheckpeercn":     checksName,
		"sslproxycheckpeerexpire": needless("expired certificates are always rejected"),
		"sslproxyverifydepth":     manual("certificate chains of any length are accepted"),
		"sslproxycacertificatefile": func(w *walk, d *source.Directive, s scope) {
			w.c.Note(d, result.Converted, "upstream.tls.ca_file", w.one(d, s, "upstream.tls.ca_file", w.c.files.FullName(d.Arg(0))))
		},
		"sslproxycacertificatepath": manual("concatenate the CA certificates into one file and set upstream.tls.ca_file"),
		"sslproxycarevocationfile":  manual("certificate revocation lists are not supported"),
		"sslproxycarevocationpath":  manual("certificate revocation lists are not supported"),
		"sslproxymachinecertificatefile": func(w *walk, d *source.Directive, s scope) {
			w.one(d, s, "upstream.tls.cert_file", w.c.files.FullName(d.Arg(0)))
			w.one(d, s, "upstream.tls.key_file", w.c.files.FullName(d.Arg(0)))
			w.c.Note(d, result.Converted, "upstream.tls.cert_file, .key_file", "one file can contain both the certificate and the key")
		},
		"sslproxymachinecertificatechainfile": manual("append the chain to the file in upstream.tls.cert_file"),
		"sslproxyprotocol":                    func(w *walk, d *source.Directive, s scope) { w.proxyProtocol(d, s) },
		"sslproxyciphersuite":                 needless("quorate uses Go's TLS 1.2 cipher suites"),
	}
	// Directives that are known to have no effect on proxied requests, or whose effect another directive reports.
	for why, all := range map[string]string{
		"see Require": `AuthName AuthUserFile AuthGroupFile AuthBasicProvider AuthBasicAuthoritative AuthDigestProvider AuthDigestDomain AuthDBMUserFile
			AuthDBMGroupFile AuthDBMType AuthLDAPURL AuthLDAPBindDN AuthLDAPBindPassword AuthLDAPGroupAttribute AuthLDAPGroupAttributeIsDN AuthzSendForbiddenOnFailure`,
		"see the compression filter": `DeflateBufferSize DeflateCompressionLevel DeflateFilterNote DeflateMemLevel DeflateWindowSize BrotliCompressionQuality
			BrotliCompressionWindow BrotliFilterNote`,
		"applies only to local files": `IndexOptions IndexIgnore IndexIgnoreReset IndexOrderDefault IndexStyleSheet IndexHeadInsert AddIcon AddIconByEncoding AddIconByType
			AddAlt AddAltByEncoding AddAltByType UserDir Dav DavLockDB DavMinTimeout DavDepthInfinity`,
		"OCSP stapling is not supported": `SSLStaplingResponderTimeout SSLStaplingReturnResponderErrors SSLStaplingStandardCacheTimeout SSLStaplingErrorCacheTimeout
			SSLStaplingFakeTryLater SSLStaplingForceURL SSLStaplingResponseMaxAge SSLStaplingResponseTimeSkew`,
		"quorate limits connections and has no process or thread settings": `MaxRequestWorkers MaxClients ThreadsPerChild ThreadLimit ServerLimit StartServers MinSpareThreads MaxSpareThreads
			MinSpareServers MaxSpareServers MaxConnectionsPerChild MaxRequestsPerChild AsyncRequestWorkerFactor ThreadStackSize MaxMemFree`,
		"": `ListenBacklog AcceptFilter AcceptMutex PidFile ScoreBoardFile CoreDumpDirectory User Group ServerAdmin ServerSignature ServerTokens
			HostnameLookups EnableSendfile EnableMMAP TypesConfig AddType AddCharset AddEncoding AddLanguage MIMEMagicFile DefaultType
			ExtendedStatus ContentDigest FileETag AllowOverride Options DirectoryIndex DirectorySlash FallbackResource
			DefaultRuntimeDir AccessFileName DefaultIcon ReadmeName HeaderName RemoveType RemoveHandler RemoveEncoding RemoveCharset RemoveLanguage
			RemoveOutputFilter RemoveInputFilter AddDescription XBitHack SSIErrorMsg SSITimeFormat MultiviewsMatch CacheNegotiatedDocs ModMimeUsePathInfo AcceptPathInfo
			ScriptSock ScriptLog CGIDScriptTimeout CGIPassAuth EnableExceptionHook SeeRequestTail ErrorLogFormat BufferedLogs CheckSpelling CheckCaseOnly QualifyRedirectURL
			LimitInternalRecursion LimitXMLRequestBody RLimitCPU RLimitMEM RLimitNPROC SendBufferSize ReceiveBufferSize SSLInsecureRenegotiation SSLCompression UseCanonicalPhysicalPort SSLRandomSeed SSLPassPhraseDialog
			SSLCryptoDevice H2Push H2Direct H2Upgrade H2MinWorkers H2MaxWorkers RegisterHttpMethod LanguagePriority ForceLanguagePriority`,
	} {
		for name := range strings.FieldsSeq(all) {
			t[strings.ToLower(name)] = needless(why)
		}
	}
	return t
}

const revokedClientsAccepted = result.NowOpen + "revoked client certificates are accepted, because revocation lists are not supported: " +
	"issue short-lived certificates, or list the allowed names in client_names"
