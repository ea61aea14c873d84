//go:build !unix

package allowdir

import "os"

const openFlags = os.O_RDONLY
