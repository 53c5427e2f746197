package main

import "testing"

func TestLicenseName(t *testing.T) {
	for text, want := range map[string]string{
		"   Apache License\r\n   Version 2.0, January 2004": "Apache-2.0",
		"Permission is hereby granted,\nfree of charge":     "MIT",
		"GNU GENERAL PUBLIC LICENSE\nVersion 3":             "",
	} {
		if got := licenseName(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
