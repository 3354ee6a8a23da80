// Prints seeded random chains of certificates with the verdict of crypto/x509, one JSON object a line.
//
//	go run generate.go FIRST_SEED COUNT
package main

import (
	"bufio"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	secure "crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

type trial struct {
	Seed        int      `json:"seed"`
	Presented   [][]byte `json:"presented"`
	Authorities [][]byte `json:"authorities"`
	// Empty: the holder is a client.
	Host  string `json:"host"`
	NowMs int64  `json:"nowMs"`
	// Empty: Go accepts the chain.
	Refusal string `json:"refusal"`
}

type party struct {
	name string
	key  crypto.Signer
}

var (
	now    = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	random *rand.Rand
	// Their values differ from run to run, but no verdict depends on them.
	keys = makeKeys()
	// Most trials vary one subject heavily. If all varied at once, nearly every chain would have two faults,
	// and one would hide the other.
	subject string
	// The kind of name that the trial is about, as the tag of a GeneralName.
	kind byte
)

const email, dns, uri, ip, registeredID = 0x81, 0x82, 0x86, 0x87, 0x88

var names = map[byte][]string{
	dns: {"a.test", "b.a.test", "B.A.test", "c.b.a.test", "ba.test", "*.a.test", "*.test", "*", "*b.a.test",
		"a.test.", "*.a.test.", ".a.test", "b..a.test", "b .a.test", "ü.a.test", "other", ""},
	email: {"x@a.test", "X@a.test", "x@A.test", "x@b.a.test", "y@other", "a.test", "@a.test", `"x"@a.test`,
		"x..y@a.test", "x@other@a.test", "x@a.test.", "x@*.a.test"},
	uri: {"spiffe://a.test/x", "https://B.a.test:1/", "https://x@other/", "urn:a.test", "https://10.0.0.1/",
		"https://[::1]/", "https://a.test./", "https:a.test", `https://a.test\@other/`, "https://%61.test/",
		"https://a.test/%zz", "https://a.test:x/", "https://*.a.test/"},
	ip:           {address("10.0.0.1"), address("10.1.0.1"), address("fd00::1"), address("::ffff:10.0.0.1"), "x"},
	registeredID: {"\x2a\x03"},
}

var constraints = map[byte][]string{
	dns:   {"a.test", "A.TEST", ".a.test", "b.a.test", "test", ".test", "other", "", "a.test.", "a..test"},
	email: {"a.test", ".a.test", "b.a.test", "x@a.test", "X@A.test", `"x"@a.test`, "other", "", "@a.test"},
	uri:   {"a.test", ".a.test", "b.a.test", "other", "", "10.0.0.1"},
	ip: {address("10.0.0.0") + address("255.0.0.0"), address("10.0.0.0") + address("255.255.0.0"),
		address("0.0.0.0") + address("0.0.0.0"), address("10.0.0.0") + address("255.0.255.0"),
		address("fd00::") + address("ff00::"), address("::") + address("::")},
	registeredID: {"\x2a\x03"},
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func makeKeys() []crypto.Signer {
	all := []crypto.Signer{must(rsa.GenerateKey(secure.Reader, 1024))}
	for i := range byte(5) {
		all = append(all, must(ecdsa.GenerateKey(elliptic.P256(), secure.Reader)),
			ed25519.NewKeyFromSeed(slices.Repeat([]byte{i}, ed25519.SeedSize)))
	}
	return all
}

func address(text string) string  { return string(netip.MustParseAddr(text).AsSlice()) }
func pick[T any](choices ...T) T  { return choices[random.Intn(len(choices))] }
func chance(share float64) bool   { return random.Float64() < share }
func varies(what string) bool     { return what == subject && chance(0.4) || chance(0.005) }
func list(parts ...[]byte) []byte { return der(0x30, parts...) }
func small(tag byte) []byte       { return []byte{tag, 1, pick[byte](0, 0, 0, 1, 1, 2, 3, 0xff)} }
func oid(arcs ...int) []byte      { return must(asn1.Marshal(asn1.ObjectIdentifier(arcs))) }
func policy() []byte              { return pick(oid(1, 2, 1), oid(1, 2, 2), oid(2, 5, 29, 32, 0)) }

func der(tag byte, parts ...[]byte) []byte {
	bytes := must(asn1.Marshal(slices.Concat(parts...)))
	bytes[0] = tag
	return bytes
}

// One or two items, or rarely none.
func some(item func() []byte) (all []byte) {
	for range pick(1, 1, 1, 1, 1, 1, 2, 2, 2, 0) {
		all = append(all, item()...)
	}
	return all
}

func nameFrom(table map[byte][]string) []byte {
	tag := kind
	if chance(0.1) {
		tag = pick[byte](email, dns, uri, ip, registeredID)
	}
	return der(tag, []byte(pick(table[tag]...)))
}

// They are encoded here, because crypto/x509 would refuse to write the malformed ones.
func extensions(isCA bool) (all []pkix.Extension) {
	add := func(number int, value []byte) {
		id := asn1.ObjectIdentifier{2, 5, 29, number}
		all = append(all, pkix.Extension{Id: id, Critical: chance(0.5), Value: value})
	}
	yes := []byte{1, 1, 0xff}
	if varies("CA flags") {
		if chance(0.8) {
			add(19, pick(list(), list(yes), list([]byte{1, 1, 0}), list([]byte{1, 1, 1}), list(small(2))))
		}
	} else if varies("path lengths") {
		add(19, list(yes, small(2)))
	} else if isCA {
		add(19, list(yes))
	}
	if varies("usages") {
		add(15, der(3, []byte{pick[byte](0, 0, 0, 2, 3), pick[byte](0, 0x04, 0x80, 0x84, 0x86, 0x20)}))
	}
	if varies("usages") {
		add(37, list(some(func() []byte {
			return pick(oid(2, 5, 29, 37, 0), oid(1, 3, 6, 1, 5, 5, 7, 3, pick(1, 1, 2, 2, 3, 99)))
		})))
	}
	if !isCA && (subject == "names" || subject == "constraints") || varies("names") || chance(0.02) {
		add(17, list(some(func() []byte { return nameFrom(names) })))
	} else if !isCA {
		add(17, list(der(dns, []byte("b.a.test"))))
	}
	if isCA && varies("constraints") {
		subtree := func() []byte { return list(nameFrom(constraints)) }
		permitted, excluded := der(0xa0, some(subtree)), der(0xa1, some(subtree))
		add(30, pick(list(permitted), list(excluded), list(permitted), list(excluded),
			list(permitted, excluded), pick(list(excluded, permitted), list(excluded, excluded))))
	}
	if subject == "policies" && chance(0.85) {
		add(32, list(some(func() []byte { return list(policy()) })))
	}
	if varies("policies") {
		add(36, pick(list(small(0x80)), list(small(0x81)), list(small(0x80), small(0x81))))
	}
	if varies("policies") && chance(0.5) {
		add(33, list(some(func() []byte { return list(policy(), policy()) })))
	}
	if varies("policies") && chance(0.5) {
		add(54, small(2))
	}
	if varies("extensions") {
		add(pick(9, 14, 15, 17, 18, 19, 30, 31, 32, 33, 35, 36, 37, 54, 99), pick(list(), der(4), small(2)))
	}
	return all
}

func issue(holder, issuer party, isCA bool) []byte {
	template := &x509.Certificate{
		SerialNumber:    big.NewInt(random.Int63()),
		Subject:         pkix.Name{CommonName: holder.name},
		NotBefore:       now.Add(-time.Hour),
		NotAfter:        now.Add(time.Hour),
		ExtraExtensions: extensions(isCA),
	}
	if varies("validity") {
		template.NotBefore = pick(now, now.Add(time.Second), now.AddDate(-80, 0, 0), now.AddDate(-81, 0, 0))
		template.NotAfter = pick(now, now.Add(-time.Second), now.AddDate(19, 0, 0), now.AddDate(20, 0, 0))
	}
	if varies("signatures") {
		switch issuer.key.(type) {
		case *rsa.PrivateKey:
			template.SignatureAlgorithm = pick(x509.SHA1WithRSA, x509.SHA512WithRSA, x509.SHA256WithRSAPSS)
		case *ecdsa.PrivateKey:
			template.SignatureAlgorithm = pick(x509.ECDSAWithSHA1, x509.ECDSAWithSHA384)
		default:
			issuer = pick(party{issuer.name, pick(keys...)}, party{issuer.name + " ", issuer.key})
		}
	}
	parent := &x509.Certificate{Subject: pkix.Name{CommonName: issuer.name}}
	return must(x509.CreateCertificate(secure.Reader, template, parent, holder.key.Public(), issuer.key))
}

func generate(seed int) trial {
	random = rand.New(rand.NewSource(int64(seed)))
	subject = pick("validity", "CA flags", "path lengths", "usages", "names", "constraints", "constraints",
		"constraints", "constraints", "policies", "policies", "extensions", "signatures", "cross-signing")
	kind = pick[byte](email, dns, dns, uri, ip)
	t := trial{Seed: seed, NowMs: now.UnixMilli(), Host: pick("", "b.a.test")}
	if subject == "names" {
		t.Host = pick("a.test", "b.a.test", "B.a.test.", "a.test.", "-b.a.test", "10.0.0.1", "fd00::1", "")
	} else if subject == "constraints" {
		t.Host = ""
	}
	// The root is the first, and the holder the last.
	var parties []party
	for i, key := range random.Perm(len(keys))[:pick(2, 2, 3, 3, 4, 5)] {
		next := party{fmt.Sprint("party ", i), keys[key]}
		if i > 0 && (varies("cross-signing") || chance(0.05)) {
			next.name, next.key = parties[i-1].name, pick(next.key, next.key, parties[i-1].key)
		}
		parties = append(parties, next)
	}
	last := len(parties) - 1
	t.Presented = [][]byte{issue(parties[last], parties[last-1], false)}
	t.Authorities = [][]byte{issue(parties[0], parties[0], true)}
	for i := 1; i < last; i++ {
		if !varies("cross-signing") {
			t.Presented = append(t.Presented, issue(parties[i], parties[i-1], true))
		}
	}
	if subject == "cross-signing" || chance(0.2) {
		other := party{"other root", pick(keys...)}
		t.Authorities = append(t.Authorities, issue(other, other, true))[pick(0, 0, 1):]
		for range pick(1, 2, 3) {
			t.Presented = append(t.Presented, issue(pick(parties[:last]...), pick(other, pick(parties...)), true))
		}
	}
	if chance(0.1) {
		t.Authorities = append(t.Authorities, pick(t.Presented...))
	}
	others := t.Presented[1:]
	random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	return t
}

// As crypto/tls does it. An authority that cannot be parsed is not trusted.
func verify(t trial) error {
	presented, err := x509.ParseCertificates(slices.Concat(t.Presented...))
	if err != nil {
		return err
	}
	options := x509.VerifyOptions{
		Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: now, DNSName: t.Host,
	}
	if t.Host == "" {
		options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	}
	for _, certificate := range presented[1:] {
		options.Intermediates.AddCert(certificate)
	}
	for _, bytes := range t.Authorities {
		if certificate, err := x509.ParseCertificate(bytes); err == nil {
			options.Roots.AddCert(certificate)
		}
	}
	_, err = presented[0].Verify(options)
	// Among CAs that sign each other, Go may give up its search. Then it gets fewer of them. If it has
	// found any chain by then, it reports only what is wrong with that one.
	if err != nil {
		for i := 1; i < len(t.Presented); i++ {
			isSelfIssued := slices.Equal(presented[i].RawIssuer, presented[i].RawSubject)
			if !isSelfIssued && !strings.Contains(err.Error(), "attempts limit") {
				continue
			}
			fewer := t
			fewer.Presented = slices.Concat(t.Presented[:i], t.Presented[i+1:])
			if verify(fewer) == nil {
				return nil
			}
		}
	}
	return err
}

func main() {
	first, count := must(strconv.Atoi(os.Args[1])), must(strconv.Atoi(os.Args[2]))
	out := bufio.NewWriter(os.Stdout)
	defer out.Flush()
	for seed := first; seed < first+count; seed++ {
		t := generate(seed)
		if err := verify(t); err != nil {
			t.Refusal = err.Error()
		}
		fmt.Fprintf(out, "%s\n", must(json.Marshal(t)))
	}
}
