//go:build !(linux && amd64)

package clock

import "time"

func unixMicro() int64 { return time.Now().UnixMicro() }
