// Package chat recognises conversations in the files of samples, for previews and exports. It is pure, and treats its
// input as untrusted: anything else is simply not a conversation.
package chat
