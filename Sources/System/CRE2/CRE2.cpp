#include "CRE2.h"

#include <re2/filtered_re2.h>
#include <re2/re2.h>

#include <numeric>
#include <string>
#include <vector>

struct synod_re2 {
    RE2 regexp;

    synod_re2(re2::StringPiece pattern, const RE2::Options &options) : regexp(pattern, options) {}
};

// Go also takes (?<name>...), which Debian 12's RE2 knows only as (?P<name>...).
static std::string with_python_group_names(re2::StringPiece pattern) {
    std::string result;
    if (pattern.find("(?<") != re2::StringPiece::npos) {
        // This skips quoted text, escapes and character classes.
        static const RE2 *const next_name = new RE2(
            R"re((?s)((?:\\Q.*?\\E|\\[^Q]|\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]\\])*\]|[^\\\[])*?\(\?)<\b)re");
        for (std::string before; RE2::Consume(&pattern, *next_name, &before);) result += before + "P<";
    }
    return result.append(pattern.data(), pattern.size());
}

synod_re2 *synod_re2_compile(const char *pattern, size_t length, int64_t max_memory, bool captures) {
    RE2::Options options;
    options.set_never_capture(!captures);
    options.set_log_errors(false);
    options.set_max_mem(max_memory);
    return new synod_re2(with_python_group_names(re2::StringPiece(pattern, length)), options);
}

void synod_re2_free(synod_re2 *compiled) { delete compiled; }

const char *synod_re2_error(const synod_re2 *compiled) {
    switch (compiled->regexp.error_code()) {
    case RE2::NoError: return nullptr;
    case RE2::ErrorBadEscape: return "invalid escape sequence";
    case RE2::ErrorBadCharClass: return "invalid character class";
    case RE2::ErrorBadCharRange: return "invalid character class range";
    case RE2::ErrorMissingBracket: return "missing closing ]";
    case RE2::ErrorMissingParen: return "missing closing )";
    case RE2::ErrorUnexpectedParen: return "unexpected )";
    case RE2::ErrorTrailingBackslash: return "trailing backslash at end of expression";
    case RE2::ErrorRepeatArgument: return "missing argument to repetition operator";
    case RE2::ErrorRepeatSize: return "invalid repeat count";
    case RE2::ErrorRepeatOp: return "invalid nested repetition operator";
    case RE2::ErrorBadPerlOp: return "invalid or unsupported Perl syntax";
    case RE2::ErrorBadUTF8: return "invalid UTF-8";
    case RE2::ErrorBadNamedCapture: return "invalid named capture";
    case RE2::ErrorPatternTooLarge: return "expression too large";
    default: return "regexp/syntax: internal error";
    }
}

const char *synod_re2_error_fragment(const synod_re2 *compiled, size_t *length) {
    const RE2 &regexp = compiled->regexp;
    const std::string &fragment =
        regexp.error_code() == RE2::ErrorPatternTooLarge ? regexp.pattern() : regexp.error_arg();
    *length = fragment.size();
    return fragment.data();
}

int synod_re2_program_size(const synod_re2 *compiled) { return compiled->regexp.ProgramSize(); }

int synod_re2_group_count(const synod_re2 *compiled) { return compiled->regexp.NumberOfCapturingGroups(); }

bool synod_re2_search(const synod_re2 *compiled, const char *text, size_t length, ptrdiff_t *bounds, int count) {
    std::vector<re2::StringPiece> groups(count);
    if (!compiled->regexp.Match(re2::StringPiece(text, length), 0, length, RE2::UNANCHORED, groups.data(), count)) {
        return false;
    }
    for (const re2::StringPiece &group : groups) {
        const ptrdiff_t start = group.empty() ? 0 : group.data() - text;
        *bounds++ = start;
        *bounds++ = start + static_cast<ptrdiff_t>(group.size());
    }
    return true;
}

void synod_re2_literals(
    const synod_re2 *compiled, void *context, void (*report)(void *, const char *, size_t, bool)) {
    const int shortest_literal = 3;
    const size_t most_literals = 128;
    re2::FilteredRE2 filter(shortest_literal);
    int id;
    if (filter.Add(compiled->regexp.pattern(), compiled->regexp.options(), &id) != RE2::NoError) return;
    std::vector<std::string> literals;
    filter.Compile(&literals);
    if (literals.size() > most_literals) return;

    // RE2 does not expose its formula over the literals. It only evaluates it for the literals that a text has.
    const auto may_match = [&filter](const std::vector<int> &present) {
        std::vector<int> patterns;
        filter.AllPotentials(present, &patterns);
        return !patterns.empty();
    };
    std::vector<int> all(literals.size()), required, optional;
    std::iota(all.begin(), all.end(), 0);
    for (int literal : all) {
        std::vector<int> others = all;
        others.erase(others.begin() + literal);
        (may_match(others) ? optional : required).push_back(literal);
    }
    if (may_match(required)) optional.clear();
    for (int literal : required) report(context, literals[literal].data(), literals[literal].size(), true);
    for (int literal : optional) report(context, literals[literal].data(), literals[literal].size(), false);
}
