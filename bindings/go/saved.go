package idgen

import (
	"bytes"
	"encoding/binary"
	"os"
	"strings"
	"unicode/utf16"
)

const byteOrderMark = "\uFEFF"

// readText reads a file as editors and shells save it. Windows' editors begin a file with a
// byte-order mark, and its PowerShell writes UTF-16.
func readText(path string) (string, error) {
	content, err := os.ReadFile(path)
	text := string(content)
	switch {
	case bytes.HasPrefix(content, []byte{0xFF, 0xFE}):
		text = fromUTF16(content, binary.LittleEndian)
	case bytes.HasPrefix(content, []byte{0xFE, 0xFF}):
		text = fromUTF16(content, binary.BigEndian)
	}
	// If files were joined, any line can begin with a mark.
	return strings.ReplaceAll(text, byteOrderMark, ""), err
}

func fromUTF16(content []byte, order binary.ByteOrder) string {
	units := make([]uint16, len(content)/2)
	for i := range units {
		units[i] = order.Uint16(content[2*i:])
	}
	return string(utf16.Decode(units))
}
