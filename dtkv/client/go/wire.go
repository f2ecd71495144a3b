package dongting

import (
	"bytes"
	"encoding/json"
	"strconv"
	"time"
	"unicode/utf8"
)

// object is a JSON object in a request.
type object map[string]any

// blob is the API's form of bytes. A nil blob is null.
type blob []byte

func (b blob) MarshalJSON() ([]byte, error) {
	switch {
	case b == nil:
		return []byte("null"), nil
	case utf8.Valid(b):
		const overhead = len(`{"base64":""}`)
		if text, err := json.Marshal(string(b)); len(text) <= len(b)*4/3+overhead { // An escape takes up to 6 bytes.
			return text, err
		}
	}
	return json.Marshal(object{"base64": []byte(b)})
}

func (b *blob) UnmarshalJSON(data []byte) error {
	var forms struct {
		Text   *string
		Base64 []byte
	}
	err := json.Unmarshal(data, &forms)
	*b = forms.Base64
	if forms.Text != nil {
		*b = []byte(*forms.Text)
	}
	return err
}

// notNull copies the value of a key, for which nil is the same as empty.
func notNull(value []byte) blob {
	return append(blob{}, value...)
}

// number is an integer in a response, where it is a string from 2^53 on.
type number int64

func (n *number) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(bytes.Trim(data, `"`), (*int64)(n))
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
