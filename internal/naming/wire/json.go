package wire

import (
	"bytes"
	"encoding/json/jsontext"
	"math"
	"strconv"

	"nactor/internal/naming"
)

// AppendString appends s as a JSON string. Invalid UTF-8 becomes U+FFFD.
func AppendString(dst []byte, s string) []byte {
	dst, _ = jsontext.AppendQuote(dst, s) // the error only reports such a replacement
	return dst
}

// appendEscaped appends s escaped for a JSON string, without the quotes.
func appendEscaped(dst []byte, s string) []byte {
	quoted := AppendString(dst, s)
	return append(quoted[:len(dst)], quoted[len(dst)+1:len(quoted)-1]...)
}

// AppendDouble appends f as Java's Double.toString: 1.0, 0.001, 1.0E7. JSON has no NaN and
// no infinity; they become 0.0.
func AppendDouble(dst []byte, f float64) []byte { return appendFloat(dst, f, 64) }

// AppendFloat appends f as Java prints a float.
func AppendFloat(dst []byte, f float64) []byte { return appendFloat(dst, f, 32) }

func appendFloat(dst []byte, f float64, bits int) []byte {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		f = 0
	}
	begin := len(dst)
	if abs := math.Abs(f); abs == 0 || abs >= 1e-3 && abs < 1e7 {
		dst = strconv.AppendFloat(dst, f, 'f', -1, bits)
		if bytes.IndexByte(dst[begin:], '.') < 0 {
			dst = append(dst, '.', '0')
		}
		return dst
	}
	var buf [32]byte
	mantissa, exponent, _ := bytes.Cut(strconv.AppendFloat(buf[:0], f, 'e', -1, bits), []byte{'e'})
	dst = append(dst, mantissa...)
	if bytes.IndexByte(mantissa, '.') < 0 {
		dst = append(dst, '.', '0')
	}
	dst = append(dst, 'E')
	if exponent[0] == '-' {
		dst = append(dst, '-')
	}
	return append(dst, bytes.TrimLeft(exponent[1:], "0")...)
}

// AppendMetadata appends m as a JSON object of strings.
func AppendMetadata(dst []byte, m naming.Metadata) []byte {
	dst = append(dst, '{')
	first := len(dst)
	for key, value := range m.All() {
		if len(dst) > first {
			dst = append(dst, ',')
		}
		dst = AppendString(dst, key)
		dst = append(dst, ':')
		dst = AppendString(dst, value)
	}
	return append(dst, '}')
}

// AppendStrings appends list as a JSON array of strings.
func AppendStrings(dst []byte, list []string) []byte {
	return AppendArray(dst, nil, list, AppendString)
}

// The append…Field helpers append one field of an object. prefix has its name and the punctuation
// before it.

func appendStringField(dst []byte, prefix, s string) []byte {
	return AppendString(append(dst, prefix...), s)
}

func appendIntField(dst []byte, prefix string, n int64) []byte {
	return strconv.AppendInt(append(dst, prefix...), n, 10)
}

func appendBoolField(dst []byte, prefix string, b bool) []byte {
	return strconv.AppendBool(append(dst, prefix...), b)
}
