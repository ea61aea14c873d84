package config

// The keys of the files whose contents the replicas compare.
const (
	AdminTokensKey = "admin.tokens_file"
	MCMPTokensKey  = "mcmp.tokens_file"
	AJPSecretKey   = "upstream.ajp.secret_file"
)

// IsCredentialsKey reports whether a key names one of these files.
func IsCredentialsKey(key string) bool {
	return key == AdminTokensKey || key == MCMPTokensKey || key == AJPSecretKey
}
