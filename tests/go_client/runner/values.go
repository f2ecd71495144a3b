package main

import (
	"log"
	"strconv"
	"strings"
	"time"

	"dongting"
)

type object = map[string]any

// A call is one line of the input.
type call map[string]any

func (c call) has(name string) bool    { return c[name] != nil }
func (c call) flag(name string) bool   { return c[name] == true }
func (c call) text(name string) string { return string(toBytes(c[name])) }
func (c call) path() dongting.Path     { return toPath(c["path"]) }

func (c call) duration(name string) time.Duration {
	return time.Duration(toNumber(c[name])) * time.Millisecond
}

func list(value any) []any {
	items, _ := value.([]any)
	return items
}

// toBytes reads a string in which each character is one byte, or null.
func toBytes(value any) []byte {
	if value == nil {
		return nil
	}
	bytes := []byte{}
	for _, character := range value.(string) {
		bytes = append(bytes, byte(character))
	}
	return bytes
}

func fromBytes(bytes []byte) any {
	if bytes == nil {
		return nil
	}
	characters := make([]rune, len(bytes))
	for i, b := range bytes {
		characters[i] = rune(b)
	}
	return string(characters)
}

func toNumber(value any) int64 {
	text, isText := value.(string)
	if !isText {
		number, _ := value.(float64)
		return int64(number)
	}
	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		log.Fatal(err)
	}
	return number
}

func digits(n int64) string { return strconv.FormatInt(n, 10) }

func toPath(value any) dongting.Path {
	return dongting.NewPath(strings.Split(string(toBytes(value)), ".")...)
}

func fromPath(path dongting.Path) any { return fromBytes([]byte(path.String())) }

func toMessages(value any) []dongting.Message {
	var messages []dongting.Message
	for _, item := range list(value) {
		parts := list(item)
		if parts == nil {
			parts = []any{item, nil, nil}
		}
		message := dongting.Message{Value: toBytes(parts[0]), Key: toBytes(parts[1])}
		for _, header := range list(parts[2]) {
			name, value := toBytes(list(header)[0]), toBytes(list(header)[1])
			message.Headers = append(message.Headers, dongting.Header{Name: string(name), Value: value})
		}
		messages = append(messages, message)
	}
	return messages
}

func fromMessage(message dongting.Message) any {
	if message.Key == nil && message.Headers == nil {
		return fromBytes(message.Value)
	}
	headers := []any{}
	for _, header := range message.Headers {
		headers = append(headers, []any{fromBytes([]byte(header.Name)), fromBytes(header.Value)})
	}
	return []any{fromBytes(message.Value), fromBytes(message.Key), headers}
}
