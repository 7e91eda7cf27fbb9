package chat

import (
	"encoding/json"
	"strings"
)

// Message is one turn of a conversation.
type Message struct {
	Role string
	// Text is the content. Parts that are not text and calls of tools appear in brackets.
	Text string
}

// wireMessage is a turn in the format of OpenAI's chat API, which Hugging Face's libraries share.
type wireMessage struct {
	Role      string          `json:"role"`
	Content   json.RawMessage `json:"content"`
	ToolCalls []struct {
		Function struct {
			Name      string          `json:"name"`
			Arguments json.RawMessage `json:"arguments"`
		} `json:"function"`
	} `json:"tool_calls"`
}

// Parse reads a JSON list of messages, each with a role and a content, or an object with such a list under "messages".
// It returns nil for anything else.
func Parse(file []byte) []Message {
	var wrapped struct {
		Messages []wireMessage `json:"messages"`
	}
	if json.Unmarshal(file, &wrapped.Messages) != nil && json.Unmarshal(file, &wrapped) != nil {
		return nil
	}

	var messages []Message
	for _, m := range wrapped.Messages {
		if m.Role == "" || (m.Content == nil && m.ToolCalls == nil) {
			return nil
		}
		messages = append(messages, Message{Role: m.Role, Text: m.text()})
	}
	return messages
}

// text returns the content, which is either a string or a list of parts, followed by the calls of tools.
func (m *wireMessage) text() string {
	var lines []string
	var parts []struct{ Type, Text string }
	if json.Unmarshal(m.Content, &parts) != nil && m.Content != nil {
		lines = append(lines, unquote(m.Content))
	}

	for _, part := range parts {
		if part.Text == "" {
			part.Text = "[" + part.Type + "]"
		}
		lines = append(lines, part.Text)
	}
	for _, call := range m.ToolCalls {
		lines = append(lines, "["+call.Function.Name+" "+unquote(call.Function.Arguments)+"]")
	}
	return strings.Join(lines, "\n")
}

// unquote returns a JSON string's text, and any other value as it is written.
func unquote(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	return text
}
