package io.github.kcfg;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.Base64;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * Finds access keys and tokens in well-known formats. This is a port of sensitive/token.go, which explains
 * the rules.
 */
final class Tokens {
    private static final String HEX_DIGITS = "0123456789abcdef";
    private static final String UPPER_ALNUM = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ";
    private static final String ALNUM = UPPER_ALNUM + "abcdefghijklmnopqrstuvwxyz";
    static final String BASE64_URL_ALPHABET = ALNUM + "-_";
    private static final TokenFormat[] TOKEN_FORMATS = {
        new TokenFormat(UPPER_ALNUM, 16, "AKIA ASIA ABIA ACCA A3T AGPA AIDA AIPA ANPA ANVA APKA AROA ASCA"),
        new TokenFormat(ALNUM, 40, "ABSK"),
        new TokenFormat(ALNUM, 12, "LTAI AKID"),
        new TokenFormat(BASE64_URL_ALPHABET, 20, "AIza ya29. GOCSPX- 1//0"),
        new TokenFormat(ALNUM, 16, "dop_v1_ doo_v1_ dor_v1_"),
        new TokenFormat(ALNUM + "+/", 40, "cflt"),
        new TokenFormat(BASE64_URL_ALPHABET, 16, "AVNS_"),
        new TokenFormat(BASE64_URL_ALPHABET, 16, "ghp_ gho_ ghu_ ghs_ ghr_ github_pat_ ATATT3 ATCTT3 ATBB"),
        new TokenFormat(BASE64_URL_ALPHABET, 16, "glpat- gldt- glrt- glrtr- glcbt- glptt- glft- glimt- glagent- glsoat- gloas- glffct- glwt- GR1348941"),
        new TokenFormat(ALNUM, 16, "npm_ pypi-AgE rubygems_ dckr_pat_ dckr_oat_"),
        new TokenFormat(BASE64_URL_ALPHABET, 10, "xoxa- xoxb- xoxc- xoxd- xoxe- xoxe. xoxo- xoxp- xoxr- xoxs- xapp-1-"),
        new TokenFormat(BASE64_URL_ALPHABET + "/", 16, "hooks.slack.com/services/ hooks.slack.com/workflows/ hooks.slack.com/triggers/"),
        new TokenFormat(BASE64_URL_ALPHABET + "/", 16, "discord.com/api/webhooks/ discordapp.com/api/webhooks/ webhook.office.com/webhookb2/"),
        new TokenFormat(BASE64_URL_ALPHABET, 10, "sk_live_ sk_test_ rk_live_ rk_test_ whsec_"),
        new TokenFormat(ALNUM, 16, "shpat_ shpca_ shppa_ shpss_"),
        new TokenFormat(BASE64_URL_ALPHABET, 20, "SG."),
        new TokenFormat(HEX_DIGITS, 32, "SK key-"),
        new TokenFormat(BASE64_URL_ALPHABET, 20, "hvs. hvb. hvr. atlasv1."),
        new TokenFormat(ALNUM, 24, "s."),
        new TokenFormat(ALNUM, 20, "hf_ api_org_ r8_ gsk_ xai- pplx- sk-"),
        new TokenFormat(BASE64_URL_ALPHABET, 24, "sk-proj- sk-svcacct- sk-admin- sk-ant- sk-or- nvapi-"),
        new TokenFormat(BASE64_URL_ALPHABET, 16, "glc_ glsa_ NRAK- dt0c01. sntrys_ sntryu_ PMAK- lin_api_ figd_ ntn_"),
        new TokenFormat(HEX_DIGITS, 32, "dapi"),
        new TokenFormat(BASE64_URL_ALPHABET, 16, "pscale_ sbp_ tskey- AGE-SECRET-KEY-"),
        new TokenFormat(BASE64_URL_ALPHABET, 8, "eyJ"),
        new TokenFormat(ALNUM, 0, "LS0tLS1CRUdJTi"),
        new TokenFormat(ALNUM + "+/", 40, "MII")
    };
    private static final Pattern JSON_START = Pattern.compile("^\\{\"[ -~]+\"\\s*:");
    private static final Pattern INSTANCE_SUFFIX = Pattern.compile("-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|-[0-9a-f]{8,10}-[0-9a-z]{5}\\b");
    private static final Pattern UPPER_CASE_NAME = Pattern.compile("^[A-Z_-]{18,}[0-9]{0,2}$");
    private static final Pattern WORD_SEQUENCE = Pattern.compile("^(?:(?:[a-z]{2,})?(?:[A-Z][a-z]{2,})*(?:[vV]?[0-9]{1,4})?(?:[-_]|$))+$");
    private static final Pattern LONG_WORD = Pattern.compile("[a-z]{5}");
    private static final Pattern UNPRONOUNCEABLE = Pattern.compile("[b-df-hj-np-tv-xz]{6}|[aeiou]{5}|q[a-tv-z][a-z]|j[b-df-hj-np-rtv-z]|[b-df-hj-np-tv-z]x[a-z]");
    private static final Pattern VOWEL = Pattern.compile("(?i)[aeiouy]");

    private Tokens() {
    }

    static boolean hasToken(String text) {
        for (int i = 0; i < text.length(); i++) {
            boolean insideWord = i > 0 && isAlnum(text.charAt(i - 1));
            String rest = text.substring(i);
            if (insideWord ? startsWithEncodedJson(rest) : startsWithToken(rest))
                return true;
        }
        return false;
    }

    static boolean isAlnum(char c) {
        return ALNUM.indexOf(c) >= 0;
    }

    private static boolean startsWithToken(String text) {
        for (TokenFormat format : TOKEN_FORMATS) {
            for (String prefix : format.prefixes) {
                if (!text.startsWith(prefix))
                    continue;
                String body = leadingRun(text.substring(prefix.length()), format.alphabet);
                if (body.length() >= format.minLength && !isReadable(body))
                    return true;
            }
        }
        return false;
    }

    private static boolean startsWithEncodedJson(String text) {
        if (!text.startsWith("eyJ"))
            return false;
        String encoded = leadingRun(text, BASE64_URL_ALPHABET);
        byte[] decoded = Base64.getUrlDecoder().decode(encoded.substring(0, encoded.length() / 4 * 4));
        return JSON_START.matcher(new String(decoded, ISO_8859_1)).find();
    }

    private static String leadingRun(String text, String alphabet) {
        int end = 0;
        while (end < Math.min(text.length(), 128) && alphabet.indexOf(text.charAt(end)) >= 0)
            end++;
        return text.substring(0, end);
    }

    private static boolean isReadable(String text) {
        String body = INSTANCE_SUFFIX.matcher(text).replaceAll("");
        if (UPPER_CASE_NAME.matcher(body).find())
            body = body.toLowerCase(Locale.ROOT);
        if (!WORD_SEQUENCE.matcher(body).find() || !LONG_WORD.matcher(body).find() || UNPRONOUNCEABLE.matcher(body).find())
            return false;
        int vowels = body.length() - VOWEL.matcher(body).replaceAll("").length();
        return vowels * 5 >= body.length();
    }

    private static final class TokenFormat {
        final String alphabet;
        final int minLength;
        final String[] prefixes;

        TokenFormat(String alphabet, int minLength, String prefixes) {
            this.alphabet = alphabet;
            this.minLength = minLength;
            this.prefixes = prefixes.split(" ");
        }
    }
}
