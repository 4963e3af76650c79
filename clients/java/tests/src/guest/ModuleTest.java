package guest;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.module.ModuleFinder;
import java.nio.file.Path;
import lockkeeper.Keeper;
import org.junit.jupiter.api.Test;

class ModuleTest {
  @Test
  void exportsWhatTheJarForSpringNeedsAlsoToTheClassPath() throws Exception {
    var jar = Path.of(Keeper.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    var module = ModuleFinder.of(jar).find("lockkeeper.client").orElseThrow().descriptor();
    assertTrue(
        module.exports().stream()
            .anyMatch(each -> each.source().equals("lockkeeper.internal") && !each.isQualified()));
  }
}
