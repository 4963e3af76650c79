package fencing

import (
	"regexp"
	"strings"
)

var (
	// lexeme matches a line comment, a string, a quoted name, the beginning of a block comment or of a
	// dollar-quoted string, a word, or a semicolon.
	lexeme = regexp.MustCompile(`(?s)--[^\n\r]*|[eE]'(?:[^'\\]|\\.|'\s*')*'|'[^']*'|"[^"]*"|/\*|` +
		`\$(?:[a-zA-Z_[:^ascii:]][\w[:^ascii:]]*)?\$|([\w[:^ascii:]][\w$[:^ascii:]]*|;)`)
	commentMark = regexp.MustCompile(`/\*|\*/`)
	// functionBody matches an SQL function's body, whose "end" does not end the transaction.
	functionBody = regexp.MustCompile(` begin atomic (?:.*?; )??end `)
	ending       = regexp.MustCompile(`; (commit|end|abort|rollback|prepare transaction|close all|close lockkeeper_guard) `)
	toSavepoint  = regexp.MustCompile(` rollback (?:work |transaction )?to `)
)

// endingIn returns the first statement in query that would end the transaction, or "".
func endingIn(query string) string {
	words := functionBody.ReplaceAllString(wordsOf(query), " ")
	if match := ending.FindStringSubmatch(toSavepoint.ReplaceAllString(words, " savepoint ")); match != nil {
		return match[1]
	}
	return ""
}

// wordsOf returns the query's words in lower case, separated by spaces, with a semicolon before each statement.
func wordsOf(rest string) string {
	words := []string{";"}
	for at := lexeme.FindStringSubmatchIndex(rest); at != nil; at = lexeme.FindStringSubmatchIndex(rest) {
		text := rest[at[0]:at[1]]
		rest = rest[at[1]:]
		switch {
		case at[2] >= 0:
			words = append(words, strings.ToLower(text))
		case text == "/*":
			rest = afterComment(rest)
		case text[0] == '$':
			_, rest, _ = strings.Cut(rest, text)
		}
	}
	return strings.Join(words, " ") + " "
}

func afterComment(rest string) string {
	for depth := 1; depth > 0; {
		at := commentMark.FindStringIndex(rest)
		if at == nil {
			return ""
		}
		if rest[at[0]] == '/' {
			depth++
		} else {
			depth--
		}
		rest = rest[at[1]:]
	}
	return rest
}
