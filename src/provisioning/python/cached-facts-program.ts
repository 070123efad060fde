import { noFacts } from "./no-facts.ts";

/**
 * For programs that run Ansible's plugins, behind kinds-program.ts. A plugin may open the cache of facts by itself, as
 * `constructed` does, and would take what hosts have said for templates. Since 2.19 Ansible keeps files of another
 * form there, which may say of any text that it is a template: plugins get ours instead.
 */
export const cachedFactsProgram = `
def guard_cached_facts():
    import re
    usual_cache = loader.cache_loader.get
    # A host can write what Ansible's JSON takes for a vault text, and that carries no mark.
    def unforged(value):
        if ciphertext(value) is not None: return {'__ansible_vault': ciphertext(value)}
        if isinstance(value, Mapping): return {k: unforged(v) for k, v in value.items()}
        return [unforged(v) for v in value] if isinstance(value, list) else value
    # An earlier version, or another program, may have kept names that no host may set.
    def allowed(facts):
        if not isinstance(facts, Mapping): return facts
        return {k: v for k, v in facts.items() if not re.match(${JSON.stringify(noFacts.source)}, str(k))}
    def only_ours(cache):
        load, keys = cache._load, cache.keys
        def load_ours(path):
            with open(path, 'rb') as held:
                if os.fstat(held.fileno()).st_uid not in (0, os.geteuid()): raise FileNotFoundError('it belongs to another user')
                return load('/dev/fd/%d' % held.fileno())
        def contains(host):
            try: cache.get(host)
            except KeyError: return False
            return True
        usual_contains = cache.contains
        cache._load, cache.contains = load_ours, lambda host: usual_contains(host) and contains(host)
        cache.keys = lambda: list(filter(contains, keys()))
    def cache_of(name, *args, **options):
        cache = usual_cache(name, *args, **options)
        # An inventory plugin's cache of what it has found comes with options.
        if cache is None or options: return cache
        inner = getattr(cache, '__wrapped__', cache)
        if hasattr(inner, '_load'): only_ours(inner)
        if name.rpartition('.')[2] in ('jsonfile', 'yaml'): cache = inner
        elif inner is not cache: return cache
        read = cache.get
        cache.get = lambda host: as_data(allowed(unforged(read(host))))
        return cache
    loader.cache_loader.get = cache_of
    if is_new: return
    usual_unsafe = template.AnsibleContext._is_unsafe
    # What is made of a mapping is data also if only its keys are.
    def is_unsafe(self, value):
        return usual_unsafe(self, value) or isinstance(value, dict) and any(hasattr(k, '__UNSAFE__') for k in value)
    template.AnsibleContext._is_unsafe = is_unsafe
guard_cached_facts()
`.trim();
