package config

// The keys of the files whose contents the replicas compare.
const (
	AdminTokensKey = "admin.tokens_file"
	McmpTokensKey  = "mcmp.tokens_file"
	AjpSecretKey   = "upstream.ajp.secret_file"
)

// IsCredentialsKey reports whether a key names one of these files.
func IsCredentialsKey(key string) bool {
	return key == AdminTokensKey || key == McmpTokensKey || key == AjpSecretKey
}
