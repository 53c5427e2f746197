package settings

import (
	"archive/zip"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"nactor/internal/sys/textfile"
)

// springLoader finds and reads the settings files of a Java server. Its lists have the lowest
// precedence first, as Spring's settings do.
type springLoader struct {
	*javaSettings
	jar      *zip.Reader // empty if there is none
	names    []string
	profiles []string
}

// readFiles adds the files to the sources.
func (j *javaSettings) readFiles(jar string) {
	l := springLoader{javaSettings: j, jar: &zip.Reader{}, names: listOr(j.list("spring.config.name"), "application")}
	if archive, err := zip.OpenReader(jar); err == nil {
		defer archive.Close()
		l.jar = &archive.Reader
	}
	locations := j.list("spring.config.location")
	additional := j.list("spring.config.additional-location")
	if len(locations)+len(additional) == 0 { // not started by startup.sh
		additional = []string{"file:" + filepath.Join(j.home, "conf") + "/"}
	}
	groups := [][]string{{"classpath:/", "classpath:/config/"}, {"./", "./config/"}}
	entries, _ := os.ReadDir(j.command.path("config")) // it rarely exists
	for _, e := range entries {
		if e.IsDir() {
			groups[1] = append(groups[1], "./config/"+e.Name()+"/")
		}
	}
	if len(locations) > 0 {
		groups = nil
	}
	for _, location := range slices.Concat(locations, additional, j.list("spring.config.import")) {
		groups = append(groups, []string{location})
	}
	if l.jarHas(bootBefore24) {
		groups = [][]string{slices.Concat(groups...)}
	}

	first := j.sources
	if !l.jarHas(nacos140) {
		first = slices.Concat(first, l.readOwnFile(additional))
	}
	j.sources = slices.Concat(first, l.readGroups(groups)) // they may activate profiles
	active := slices.Concat(j.list("spring.profiles.include"), j.list("spring.profiles.active"))
	if isTrue(j.value(keyStandalone)) { // Nacos activates this profile itself
		active = append(active, "standalone")
	}
	l.profiles = listOr(active, listOr(j.list("spring.profiles.default"), "default")...)
	for _, profile := range l.profiles {
		l.profiles = append(l.profiles, j.list("spring.profiles.group."+profile)...)
	}
	j.invalid = nil // the files are read again
	j.sources = slices.Concat(first, l.readGroups(groups))
}

// readOwnFile returns the file that Nacos reads before Spring reads any, and that therefore overrides
// even those of profiles: application.properties in the last location, or else in the jar.
func (l *springLoader) readOwnFile(locations []string) []source {
	var documents []source // Spring's own attempt reports an error
	if n := len(locations); n > 0 && strings.HasPrefix(locations[n-1], "file:") {
		documents, _ = l.documents(localPath(locations[n-1]) + "/application.properties")
	}
	if documents == nil {
		documents, _ = l.documents("classpath:/application.properties")
	}
	slices.Reverse(documents)
	return documents
}

var (
	// Until Spring Boot 2.4, the file of a profile overrides the plain files of all locations.
	bootBefore24 = regexp.MustCompile(`/spring-boot-2\.[0-3]\.`)
	// Nacos 1.4.0 leaves all files to Spring.
	nacos140 = regexp.MustCompile(`/nacos-core-1\.4\.0\.`)
)

func (l *springLoader) jarHas(library *regexp.Regexp) bool {
	return slices.ContainsFunc(l.jar.File, func(f *zip.File) bool { return library.MatchString(f.Name) })
}

func listOr(list []string, def ...string) []string {
	if len(list) == 0 {
		return def
	}
	return list
}

// readGroups returns the active documents, highest precedence first.
func (l *springLoader) readGroups(groups [][]string) (all []source) {
	for _, group := range groups {
		all = append(all, l.readGroup(group, 0)...)
	}
	slices.Reverse(all)
	return all
}

func (l *springLoader) readGroup(locations []string, depth int) (all []source) {
	suffixes := []string{""}
	for _, profile := range l.profiles {
		suffixes = append(suffixes, "-"+profile)
	}
	for _, suffix := range suffixes {
		for _, location := range locations {
			for _, file := range l.filesAt(location, suffix) {
				all = append(all, l.readFile(file, depth)...)
			}
		}
	}
	return all
}

var remoteLocation = regexp.MustCompile(`^(\w{2,}):`)

func localPath(location string) string {
	return strings.TrimPrefix(strings.TrimPrefix(location, "optional:"), "file:")
}

// filesAt returns the files that a location may have for a profile.
func (l *springLoader) filesAt(location, suffix string) (files []string) {
	path := localPath(location)
	scheme := remoteLocation.FindString(path)
	if (scheme != "" && scheme != "classpath:") || strings.ContainsAny(path, "*[") {
		l.unread = append(l.unread, "the location "+cmp.Or(scheme, path)+" is not supported") // a URL may have a password
		return nil
	}
	if !strings.HasSuffix(path, "/") {
		required := scheme == "" && !strings.HasPrefix(location, "optional:")
		if _, err := os.Stat(l.command.path(path)); err != nil && required {
			l.unread = append(l.unread, path+" cannot be read")
		}
		ext := filepath.Ext(path)
		return []string{strings.TrimSuffix(path, ext) + suffix + ext}
	}
	for _, name := range l.names {
		for _, ext := range []string{".yaml", ".yml", ".xml", ".properties"} {
			files = append(files, path+name+suffix+ext)
		}
	}
	return files
}

// maxImportDepth ends a cycle of imports.
const maxImportDepth = 4

// readFile returns the active documents of a file, each followed by its imports.
func (l *springLoader) readFile(location string, depth int) (all []source) {
	path := localPath(location)
	documents, err := l.documents(path)
	if err != nil {
		l.unread = append(l.unread, err.Error())
		l.invalid = append(l.invalid, err)
	}
	for _, d := range documents {
		if !l.isActive(d) {
			continue
		}
		all = append(all, d)
		for _, imported := range l.listIn(d, "spring.config.import") {
			if name := strings.TrimPrefix(imported, "optional:"); !filepath.IsAbs(name) && !remoteLocation.MatchString(name) {
				imported = strings.TrimSuffix(imported, name) + filepath.Dir(path) + "/" + name
			}
			if depth < maxImportDepth {
				all = append(all, l.readGroup([]string{imported}, depth+1)...)
			}
		}
	}
	return all
}

func (l *springLoader) listIn(document source, key string) []string {
	raw, _ := findKey(document.values, key)
	return l.split(key, raw)
}

func (l *springLoader) isActive(document source) bool {
	wanted := slices.Concat(l.listIn(document, "spring.config.activate.on-profile"), l.listIn(document, "spring.profiles"))
	return len(wanted) == 0 || slices.ContainsFunc(wanted, func(profile string) bool {
		if strings.ContainsAny(profile, "&|(") {
			l.unread = append(l.unread, "the profile expression in "+document.name+" is not supported")
		}
		name, negated := strings.CutPrefix(profile, "!")
		return slices.Contains(l.profiles, name) != negated
	})
}

// documents parses a file. A missing one has none.
func (l *springLoader) documents(path string) (all []source, err error) {
	name, text, err := l.text(path)
	if text == "" {
		return nil, err
	}
	switch filepath.Ext(path) {
	case ".yml", ".yaml":
		return parseYAML(name, text)
	case ".properties":
		for document := range strings.SplitSeq(textfile.NormalizeNewlines(text), "\n#---\n") {
			values, err := parseProperties(document)
			if err != nil {
				return nil, errors.New(name + ": " + err.Error())
			}
			all = append(all, source{name, values})
		}
		return all, nil
	}
	return nil, errors.New("the format of " + name + " is not supported")
}

func (l *springLoader) text(path string) (name, text string, err error) {
	if entry, inJar := strings.CutPrefix(path, "classpath:"); inJar {
		data, _ := fs.ReadFile(l.jar, "BOOT-INF/classes/"+strings.TrimPrefix(entry, "/")) // most do not exist
		return jarSource, string(data), nil
	}
	path = l.command.path(path)
	name = InHome(l.home, path)
	info, err := os.Stat(path)
	if _, dirErr := os.Stat(l.command.Dir + "/."); os.IsPermission(err) && os.IsPermission(dirErr) && strings.HasPrefix(path, l.command.Dir+"/") {
		return name, "", nil // su leaves Java in root's directory, which it cannot read either
	}
	main, _ := os.Stat(filepath.Join(l.home, mainFile))
	if os.SameFile(info, main) { // Java may know the home by a link
		name = mainFile
	}
	text, err = readText(path, name)
	if name == mainFile && l.edit != nil {
		text = l.edit(text)
	}
	return name, text, err
}
