package dongting

import (
	"encoding/json"
	"net/url"
	"strings"
)

// A Path is a list of names. Paths are comparable, so they can be keys of a map.
//
// The zero Path is invalid, and so is a path that was given an empty name.
// Calls refuse an invalid path with ErrInvalid.
type Path struct {
	dotted string // the escaped names, joined by dots
	valid  bool
}

// Root is the whole tree. It can be listed, watched and mirrored, but not written.
var Root = Path{valid: true}

var (
	nameEscaper   = strings.NewReplacer("%", "%25", ".", "%2E")
	nameUnescaper = strings.NewReplacer("%25", "%", "%2E", ".", "%-", "")
)

// NewPath returns the path with these names. A name may contain any bytes, including dots and slashes.
func NewPath(names ...string) Path {
	return Root.Child(names...)
}

// Child returns a path below p. It is invalid if there is no name, or if a name is empty.
func (p Path) Child(names ...string) Path {
	p.valid = p.valid && len(names) > 0
	for _, name := range names {
		if p.dotted != "" {
			p.dotted += "."
		}
		p.dotted += nameEscaper.Replace(name)
		p.valid = p.valid && name != ""
	}
	return p
}

// Names returns the names of the path.
func (p Path) Names() []string {
	if p.dotted == "" {
		return nil
	}
	names := strings.Split(p.dotted, ".")
	for i, name := range names {
		names[i] = nameUnescaper.Replace(name)
	}
	return names
}

// Name returns the last name of the path.
func (p Path) Name() string {
	return nameUnescaper.Replace(p.dotted[strings.LastIndexByte(p.dotted, '.')+1:])
}

// String returns the path as dtctl writes it, such as "hosts.10%2E0%2E0%2E5".
func (p Path) String() string {
	return p.dotted
}

// MarshalJSON writes the path as the HTTP API does.
func (p Path) MarshalJSON() ([]byte, error) {
	if err := p.check(); err != nil {
		return nil, err
	}
	return json.Marshal(p.inURL())
}

// UnmarshalJSON reads a path that the HTTP API has written.
func (p *Path) UnmarshalJSON(data []byte) error {
	var text string
	if err := json.Unmarshal(data, &text); err != nil {
		return err
	}
	dotted, err := url.PathUnescape(strings.ReplaceAll(strings.TrimSuffix(text, "/"), "/", "."))
	*p = Path{dotted, err == nil && dotted != ""}
	return err
}

func (p Path) check() error {
	switch {
	case !p.valid:
		return invalid("the path %q has a missing or empty name", p)
	case p == Root:
		return invalid("this call does not accept the root")
	}
	return nil
}

var slashes = strings.NewReplacer(".", "/", "+", "%20")

func (p Path) inURL() string {
	return slashes.Replace(url.QueryEscape(p.dotted))
}
