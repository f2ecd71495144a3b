package dongting

import (
	"bytes"
	"strconv"
	"time"
	"unicode/utf8"
)

// object is a JSON object in a request.
type object map[string]any

// blob returns the API's form of bytes, as a copy. Nil is null.
func blob(data []byte) any {
	if data == nil {
		return nil
	}
	escaped := 0
	for _, each := range data {
		if each < ' ' || each == '"' || each == '\\' || each == '<' || each == '>' || each == '&' || each == 0xe2 {
			escaped++
		}
	}
	if 5*escaped <= len(data)/3+len(`{"base64":""}`) && utf8.Valid(data) { // An escape takes up to 6 bytes.
		return string(data)
	}
	return object{"base64": append([]byte{}, data...)}
}

// shown is the form of bytes in a response. A method UnmarshalJSON would scan each value three times more.
type shown struct {
	Text   *string
	Base64 []byte
}

func (s shown) bytes() []byte {
	if s.Text != nil {
		return []byte(*s.Text)
	}
	return s.Base64
}

// notNull copies the value of a key, for which nil is the same as empty.
func notNull(value []byte) any {
	if value == nil {
		return ""
	}
	return blob(value)
}

// number is an integer in a response, where it is a string from 2^53 on.
type number int64

func (n *number) UnmarshalJSON(data []byte) error {
	if string(data) == "null" {
		return nil
	}
	parsed, err := strconv.ParseInt(string(bytes.Trim(data, `"`)), 10, 64)
	*n = number(parsed)
	return err
}

func digits(n int64) string {
	return strconv.FormatInt(n, 10)
}

// milliseconds rounds up, so that a short duration does not become zero.
func milliseconds(d time.Duration) int64 {
	if d%time.Millisecond > 0 {
		return d.Milliseconds() + 1
	}
	return d.Milliseconds()
}

// withoutZeros removes the settings for which the node's defaults apply.
func withoutZeros(settings object) object {
	for name, value := range settings {
		if value == int64(0) || value == false {
			delete(settings, name)
		}
	}
	return settings
}

func orDefault[T comparable](value, fallback T) T {
	var zero T
	if value == zero {
		return fallback
	}
	return value
}

func shorter(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}

func notNegative(d time.Duration) time.Duration {
	if d < 0 {
		return 0
	}
	return d
}
